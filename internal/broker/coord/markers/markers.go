// SPDX-License-Identifier: Apache-2.0

// Package markers writes the transaction markers that the transaction coordinator has decided
// on: one to each partition of a transaction, with WriteTxnMarkers requests to the leaders.
// When all are written it notifies the coordinator, which completes the transaction.
//
// A Loop retries an order until all markers are written, or the coordinator has moved (Forget):
// then the next coordinator orders the same markers under its own epoch. On the leaders, a
// Writer writes the markers to the partitions.
//
//	Order --> one item for each partition
//	          |  the partition does not exist any more: done
//	          |  it has no leader: waits for Wake or a pause
//	          v
//	          lane of the leader's node --> Send, many items in one request
//	          |                               written: done
//	          |                               otherwise: retried after a pause
//	          v
//	          all items are done --> Done, retried until it succeeds
//
// # Concurrency
//
// Loop: mu guards all state and is a leaf. A lane has up to maxInFlight goroutines, which end
// when its queue is empty. Each order with all markers has a goroutine until Done succeeds.
// Close ends all goroutines and waits for them.
package markers

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/base/wait"
	"gregor/internal/broker/coord/txn"
)

const (
	// maxInFlight is the number of concurrent requests to a node. With only one, a transaction
	// would wait for the fsync of the previous request before its own.
	maxInFlight = 4

	// maxItems bounds the partitions of one request.
	maxItems = 1000

	// firstPause doubles with each attempt until lastPause.
	firstPause = 20 * time.Millisecond
	lastPause  = time.Second
)

var backoff = wait.Backoff{First: firstPause, Longest: lastPause}

// Config is the configuration of a Loop.
type Config struct {
	// Leader is the leader of a partition, -1 if it has none at present.
	Leader func(p txn.Partition) (node int32, exists bool)

	// Send sends a request to a node, and returns the response when the markers are committed.
	Send func(ctx context.Context, node int32, req *kmsg.WriteTxnMarkersRequest) (*kmsg.WriteTxnMarkersResponse, error)

	// Done notifies the coordinator of a partition of __transaction_state that all markers of
	// an order are written. It is retried until Forget, even after NOT_COORDINATOR: a coordinator
	// that cannot prove its leadership in time returns that too, and may stay the coordinator.
	Done func(ctx context.Context, partition int32, o txn.Order) error

	// Refused reports a marker that a partition refuses, because it has a later epoch of the
	// producer or the coordinator. May be nil.
	Refused func(o txn.Order, p txn.Partition, err error)
}

// Loop executes orders. Use New.
type Loop struct {
	cfg    Config
	ctx    context.Context
	cancel context.CancelFunc
	wg     sync.WaitGroup

	mu      sync.Mutex
	closed  bool
	jobs    map[*job]struct{} // unfinished ones
	floors  map[int32]int32   // by partition: the epoch of the last Forget
	lanes   map[int32]*lane
	waiting []item // in no order
	timer   *time.Timer
	timerAt time.Time // zero: not set
}

// job is an unfinished order. Its fields are guarded by Loop.mu.
type job struct {
	partition, epoch int32
	order            txn.Order
	left             int  // partitions without a marker
	off              bool // dropped by Forget
	unconfirmed      bool // all markers are written, but Done has failed
}

// item is one marker of a job.
type item struct {
	job      *job
	to       txn.Partition
	attempts int
	due      time.Time // while it waits
}

// lane is the queue of one node.
type lane struct {
	node    int32
	queue   []item
	running int
	flights map[*flight]struct{}
}

// flight is a request in progress.
type flight struct {
	items  []item
	cancel context.CancelFunc
}

// New makes a Loop without orders.
func New(cfg Config) *Loop {
	ctx, cancel := context.WithCancel(context.Background())
	return &Loop{cfg: cfg, ctx: ctx, cancel: cancel, jobs: map[*job]struct{}{}, floors: map[int32]int32{}, lanes: map[int32]*lane{}}
}

// Order starts an order of the coordinator of a partition of __transaction_state in an epoch,
// and does not wait for it. It ignores orders from epochs before the last Forget.
func (l *Loop) Order(partition, epoch int32, o txn.Order) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.closed || epoch < l.floors[partition] {
		return
	}
	j := &job{partition: partition, epoch: epoch, order: o, left: len(o.Partitions)}
	l.jobs[j] = struct{}{}
	if j.left == 0 {
		l.finishLocked(j)
	}
	for _, p := range o.Partitions {
		l.routeLocked(item{job: j, to: p})
	}
}

// Forget drops the orders for a partition of __transaction_state from before an epoch, in which
// it has a new coordinator.
func (l *Loop) Forget(partition, before int32) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.floors[partition] = before
	for j := range l.jobs {
		if j.partition == partition && j.epoch < before {
			j.off = true
			delete(l.jobs, j)
		}
	}
}

// Wake retries waiting items, because leaders may have changed. It also cancels requests to
// nodes that no longer lead one of the partitions: a node that has failed does not answer.
//
// Differs from Kafka, which waits for request.timeout.ms before it sends the marker to the new
// leader.
func (l *Loop) Wake() {
	l.mu.Lock()
	defer l.mu.Unlock()
	var queued []item
	for _, ln := range l.lanes {
		queued = append(queued, ln.queue...)
		ln.queue = nil
		for f := range ln.flights {
			if slices.ContainsFunc(f.items, func(it item) bool {
				node, exists := l.cfg.Leader(it.to)
				return !exists || node != ln.node
			}) {
				f.cancel()
			}
		}
	}
	for _, it := range queued {
		l.routeLocked(it)
	}
	l.wakeLocked(func(item) bool { return true })
}

// Len is the number of unfinished orders.
func (l *Loop) Len() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return len(l.jobs)
}

// Stuck counts the markers for partitions without a leader, and the orders with all markers
// whose Done has failed.
func (l *Loop) Stuck() (leaderless, unconfirmed int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, it := range l.waiting {
		if node, exists := l.cfg.Leader(it.to); exists && node < 0 && !it.job.off {
			leaderless++
		}
	}
	for j := range l.jobs {
		if j.unconfirmed {
			unconfirmed++
		}
	}
	return leaderless, unconfirmed
}

// Pending returns the partitions of a transactional id whose markers may be missing; false: it
// has no unfinished order.
func (l *Loop) Pending(id string) (left []txn.Partition, ok bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	add := func(items []item) {
		for _, it := range items {
			if it.job.order.ID == id && !it.job.off {
				left = append(left, it.to)
			}
		}
	}
	for j := range l.jobs {
		ok = ok || j.order.ID == id
	}
	add(l.waiting)
	for _, ln := range l.lanes {
		add(ln.queue)
		for f := range ln.flights {
			add(f.items)
		}
	}
	return left, ok
}

// Close drops all orders and waits for the goroutines.
func (l *Loop) Close() {
	l.mu.Lock()
	l.closed = true
	if l.timer != nil {
		l.timer.Stop()
	}
	l.mu.Unlock()
	l.cancel()
	l.wg.Wait()
}

func (l *Loop) routeLocked(it item) {
	if it.job.off || l.closed {
		return
	}
	node, exists := l.cfg.Leader(it.to)
	switch {
	case !exists:
		l.doneLocked(it)
	case node < 0:
		l.waitLocked(it)
	default:
		ln := l.lanes[node]
		if ln == nil {
			ln = &lane{node: node, flights: map[*flight]struct{}{}}
			l.lanes[node] = ln
		}
		ln.queue = append(ln.queue, it)
		if ln.running < maxInFlight {
			ln.running++
			l.wg.Go(func() { l.run(ln) })
		}
	}
}

// run sends the items of a lane until its queue is empty.
func (l *Loop) run(ln *lane) {
	for {
		l.mu.Lock()
		items := l.takeLocked(ln)
		if len(items) == 0 || l.closed {
			ln.running--
			l.mu.Unlock()
			return
		}
		req, first := request(items)
		ctx, cancel := context.WithCancel(l.ctx)
		f := &flight{items, cancel}
		ln.flights[f] = struct{}{}
		l.mu.Unlock()
		resp, err := l.cfg.Send(ctx, ln.node, req)
		cancel()
		l.mu.Lock()
		delete(ln.flights, f)
		l.processResponseLocked(items, first, resp, err)
		l.mu.Unlock()
	}
}

func (l *Loop) takeLocked(ln *lane) []item {
	ln.queue = slices.DeleteFunc(ln.queue, func(it item) bool { return it.job.off })
	n := min(len(ln.queue), maxItems)
	items := slices.Clone(ln.queue[:n])
	ln.queue = ln.queue[n:]
	if len(ln.queue) == 0 {
		ln.queue = nil
	}
	return items
}

// request makes a request for items, and sorts these by job as in the request. first contains
// the index of the first item of each marker.
func request(items []item) (req *kmsg.WriteTxnMarkersRequest, first []int) {
	place := map[*job]int{}
	for _, it := range items {
		if _, ok := place[it.job]; !ok {
			place[it.job] = len(place)
		}
	}
	slices.SortStableFunc(items, func(a, b item) int { return place[a.job] - place[b.job] })
	req = kmsg.NewPtrWriteTxnMarkersRequest()
	req.Version = 2
	for i, it := range items {
		if i == 0 || items[i-1].job != it.job {
			o := &it.job.order
			m := kmsg.NewWriteTxnMarkersRequestMarker()
			m.ProducerID, m.ProducerEpoch, m.Committed = o.Producer, o.Epoch, o.Commit
			m.CoordinatorEpoch, m.TransactionVersion = it.job.epoch, int8(o.Version)
			req.Markers = append(req.Markers, m)
			first = append(first, i)
		}
		m := &req.Markers[len(req.Markers)-1]
		if n := len(m.Topics); n == 0 || m.Topics[n-1].Topic != it.to.Topic {
			m.Topics = append(m.Topics, kmsg.WriteTxnMarkersRequestMarkerTopic{Topic: it.to.Topic})
		}
		t := &m.Topics[len(m.Topics)-1]
		t.Partitions = append(t.Partitions, it.to.Partition)
	}
	return req, append(first, len(items))
}

// processResponseLocked processes the outcome of a request. An item that is not in the response
// is sent again, because a second marker is harmless.
func (l *Loop) processResponseLocked(items []item, first []int, resp *kmsg.WriteTxnMarkersResponse, err error) {
	for i := range first[1:] {
		part := items[first[i]:first[i+1]]
		codes := map[txn.Partition]int16{}
		if err == nil {
			// If several markers have the same producer, their results are in the order of
			// the request, or merged.
			for j := range resp.Markers {
				m := &resp.Markers[j]
				if m.ProducerID != part[0].job.order.Producer {
					continue
				}
				for _, t := range m.Topics {
					for _, p := range t.Partitions {
						codes[txn.Partition{Topic: t.Topic, Partition: p.Partition}] = p.ErrorCode
					}
				}
			}
		}
		for _, it := range part {
			code, ok := codes[it.to]
			if !ok {
				l.waitLocked(it)
				continue
			}
			l.processCodeLocked(it, code)
		}
	}
}

func (l *Loop) processCodeLocked(it item, code int16) {
	switch err := kerr.ErrorForCode(code); {
	case it.job.off:
	case err == nil, errors.Is(err, kerr.UnsupportedForMessageFormat):
		l.doneLocked(it)
	case errors.Is(err, kerr.TransactionCoordinatorFenced):
		// The partition has a marker of a later coordinator. This node will soon see that in
		// the metadata, and call Forget.
		l.refused(it, err)
		l.waitLocked(it)
	case errors.Is(err, kerr.InvalidProducerEpoch):
		// The partition has a later epoch of the producer, which is possible only after the
		// end of this transaction: the marker is written already.
		//
		// Differs from Kafka, which drops the whole order; the transaction then stays
		// unfinished until its coordinator moves.
		l.refused(it, err)
		l.doneLocked(it)
	default:
		l.waitLocked(it)
	}
}

func (l *Loop) refused(it item, err error) {
	if l.cfg.Refused != nil && it.attempts == 0 {
		l.cfg.Refused(it.job.order, it.to, err)
	}
}

func (l *Loop) doneLocked(it item) {
	it.job.left--
	if it.job.left == 0 {
		l.finishLocked(it.job)
	}
}

// finishLocked calls Done until it succeeds.
func (l *Loop) finishLocked(j *job) {
	if l.closed {
		return
	}
	l.wg.Go(func() {
		for failures := 1; ; failures++ {
			err := l.cfg.Done(l.ctx, j.partition, j.order)
			l.mu.Lock()
			if err == nil || j.off || l.closed {
				delete(l.jobs, j)
				l.mu.Unlock()
				return
			}
			j.unconfirmed = true
			l.mu.Unlock()
			if wait.Sleep(l.ctx, backoff.Delay(failures)) != nil {
				return
			}
		}
	})
}

func (l *Loop) waitLocked(it item) {
	if it.job.off || l.closed {
		return
	}
	it.attempts++
	it.due = time.Now().Add(backoff.Delay(it.attempts))
	l.waiting = append(l.waiting, it)
	l.armLocked(it.due)
}

func (l *Loop) armLocked(at time.Time) {
	if !l.timerAt.IsZero() && !at.Before(l.timerAt) {
		return
	}
	l.timerAt = at
	if l.timer == nil {
		l.timer = time.AfterFunc(time.Until(at), l.fire)
		return
	}
	l.timer.Reset(time.Until(at))
}

func (l *Loop) fire() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.timerAt = time.Time{}
	now := time.Now()
	l.wakeLocked(func(it item) bool { return !it.due.After(now) })
	for _, it := range l.waiting {
		l.armLocked(it.due)
	}
}

func (l *Loop) wakeLocked(due func(item) bool) {
	waiting := l.waiting
	l.waiting = nil
	for _, it := range waiting {
		if due(it) {
			l.routeLocked(it)
		} else {
			l.waiting = append(l.waiting, it)
		}
	}
}
