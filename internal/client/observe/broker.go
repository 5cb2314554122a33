// SPDX-License-Identifier: Apache-2.0

package observe

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/client/admin"
	"gregor/internal/diagnose"
	"gregor/internal/diagnose/activity"
	"gregor/internal/diagnose/brokercall"
)

// broker is what the collector knows of one broker. During a poll it is owned by the poll's goroutine.
type broker struct {
	Broker
	conn         *kgo.Broker
	mirror       *activity.Mirror
	transactions []Transaction        // the last known ones
	listed       bool                 // its transactions in this poll
	freeSpace    map[string]freeSpace // by path
	contents     []diskContent        // beside Disks
	requests     int                  // in this poll
	// clusterOnly is that of the collector.
	clusterOnly bool
	// minISRUnknown reports that pollKafka could not read min.insync.replicas of a topic that lacks replicas.
	minISRUnknown bool
}

func newBroker(cl *kgo.Client, id int32) *broker {
	return &broker{conn: cl.Broker(int(id)), mirror: activity.NewMirror(), freeSpace: map[string]freeSpace{}}
}

func (b *broker) absent() bool { return b.Fenced || b.Silent }

// Request counts the requests to the broker.
func (b *broker) Request(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
	b.requests++
	return b.conn.Request(ctx, req)
}

func (b *broker) poll(ctx context.Context, cl *kgo.Client, background bool) {
	b.requests, b.listed, b.Silent = 0, false, false
	b.Responds = false
	if b.Fenced {
		b.pollFenced(ctx, cl)
		return
	}
	err := b.fetchReport(ctx, b, background)
	if err != nil && !errors.Is(err, context.DeadlineExceeded) {
		// The connection may be from before a restart.
		err = b.fetchReport(ctx, b, background)
	}
	b.Silent = err != nil
	b.Port = admin.PortOf(err)
	if !b.Silent && !b.clusterOnly {
		b.fetchTransactions(ctx)
	}
}

// pollFenced asks a fenced broker that still listens, because it may know why it is fenced. That takes another client,
// since cl knows only the brokers that Metadata lists.
func (b *broker) pollFenced(ctx context.Context, cl *kgo.Client) {
	b.Port, _ = admin.TryPort(ctx, b.Address, time.Second)
	if b.Port != diagnose.Accepts {
		return
	}
	direct, err := directClient(cl, b.Address)
	if err != nil {
		return
	}
	defer direct.Close()

	ctx, cancel := context.WithTimeout(ctx, briefTimeout)
	defer cancel()
	err = b.fetchReport(ctx, direct.SeedBrokers()[0], false)
	b.Responds = err == nil && b.Reports
	if admin.PortOf(err) == diagnose.Expired {
		b.Port = diagnose.Expired
	}
}

// directClient has the options of cl and connections of its own, and the broker at address as its only seed.
func directClient(cl *kgo.Client, address string) (*kgo.Client, error) {
	return kgo.NewClient(append(slices.Clip(cl.Opts()), kgo.SeedBrokers(address))...)
}

// askActivity returns the broker's directories, and a page of its report if it gives one.
func askActivity(ctx context.Context, to kmsg.Requestor, ask activity.Request) (dirs []logDir, page []byte, err error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	resp, err := brokercall.Activity.Send(ctx, to, ask)
	if err != nil {
		return nil, nil, err
	}
	page, _ = brokercall.Activity.Response(&resp.UnknownTags) // The page is nil if the broker gives none.
	return resp.Dirs, page, nil
}

func (b *broker) fetchReport(ctx context.Context, to kmsg.Requestor, background bool) error {
	for from := 0; ; {
		sent := time.Now()
		ask := activity.Request{Checksums: b.mirror.Checksums(), From: from, After: b.History.Last(), Background: background && from == 0}
		dirs, page, err := askActivity(ctx, to, ask)
		if err != nil {
			return err
		}
		b.setDisks(dirs, sent)
		b.Reports = page != nil
		if !b.Reports {
			b.Node = activity.Node{}
			return nil
		}
		node, next, err := b.mirror.Apply(page)
		if err != nil {
			return err
		}
		node.History = b.History.With(node.History...)
		b.Node = *node
		// Only a time outside of the exchange proves that the broker's clock differs.
		b.ClockOffset = max(time.Until(node.Now), 0) + min(node.Now.Sub(sent), 0)
		if next <= from {
			return nil
		}
		from = next
	}
}

type logDir = kmsg.DescribeLogDirsResponseDir

func (b *broker) setDisks(dirs []logDir, now time.Time) {
	b.Disks, b.Growth = nil, nil
	for _, d := range dirs {
		reading := diskReading{now, d.UsableBytes}
		window := b.freeSpace[d.Dir].with(reading, d.TotalBytes)
		b.freeSpace[d.Dir] = window
		b.Disks = append(b.Disks, diagnose.Disk{
			Path: d.Dir, Failed: d.ErrorCode != 0, Cordoned: d.IsCordoned, Total: d.TotalBytes, Free: d.UsableBytes,
		})
		b.Growth = append(b.Growth, window.growth(reading))
	}
}

// fetchTransactions keeps the last known ones if the broker refuses, as it does while a coordinator loads.
func (b *broker) fetchTransactions(ctx context.Context) {
	timeout := requestTimeout
	if b.NoController || b.GroupsIncomplete { // Its coordinators may be waiting for replicas or for a disk.
		timeout = briefTimeout / 4
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()

	open := []string{"Ongoing", "PrepareCommit", "PrepareAbort"}
	list, describe := kmsg.NewPtrListTransactionsRequest(), kmsg.NewPtrDescribeTransactionsRequest()
	list.StateFilters = open
	listed, err := list.RequestWith(ctx, b)
	if err != nil || listed.ErrorCode != 0 {
		return
	}
	if len(listed.TransactionStates) == 0 {
		b.transactions, b.listed = nil, true
		return
	}
	for _, t := range listed.TransactionStates {
		describe.TransactionalIDs = append(describe.TransactionalIDs, t.TransactionalID)
	}
	if described, err := describe.RequestWith(ctx, b); err == nil {
		b.transactions = slices.DeleteFunc(described.TransactionStates, func(t Transaction) bool { return !slices.Contains(open, t.State) })
		b.listed = true
	}
}

// openTransactions returns those of all brokers, by id. Those of a fenced broker stay until the others have listed
// theirs, so that a transaction does not disappear while its coordinator moves.
func openTransactions(brokers []*broker) []Transaction {
	complete := !slices.ContainsFunc(brokers, func(b *broker) bool { return !b.Fenced && !b.listed })
	var current, earlier []Transaction
	for _, b := range brokers {
		switch {
		case b.listed:
			current = append(current, b.transactions...)
		case complete:
			b.transactions = nil
		default:
			earlier = append(earlier, b.transactions...)
		}
	}
	all := slices.Concat(current, earlier)
	slices.SortStableFunc(all, func(a, b Transaction) int { return strings.Compare(a.TransactionalID, b.TransactionalID) })
	return slices.CompactFunc(all, func(a, b Transaction) bool { return a.TransactionalID == b.TransactionalID })
}

// TopicHistory asks the brokers of a topic for its history, over the time of s.History.
func (s *Snapshot) TopicHistory(ctx context.Context, cl *kgo.Client, t *Topic) activity.History {
	var all []activity.History
	for _, h := range s.Hosted(t.Name) {
		if b := s.Broker(h.broker); len(h.Replicas) == 0 || !b.Reports || b.Fenced || b.Silent {
			continue
		}
		_, page, err := askActivity(ctx, cl.Broker(int(h.broker)), activity.Request{HistoryOf: t.Name})
		if err != nil {
			continue
		}
		if node, _, err := activity.NewMirror().Apply(page); err == nil && len(node.History) > 0 {
			all = append(all, node.History)
		}
	}
	if len(all) == 0 || len(s.History) == 0 {
		return nil
	}
	return activity.Sum(s.History[0].Slot, s.History.Last(), all...)
}
