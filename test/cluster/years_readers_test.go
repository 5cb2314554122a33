// SPDX-License-Identifier: Apache-2.0

//go:build cluster && years && linux && amd64

package cluster

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"log/slog"
	"math"
	"os"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/testing/assert"
	"gregor/streams"
)

const streamsGroup = "app-counter"

// delivery is the account of a group that reads at least once. The group must get each record, and
// must not get a record again once the test has seen it committed.
type delivery struct {
	group  string
	topics []string
	// pending has the records that were not yet seen committed.
	pending []*kgo.Record

	mu sync.Mutex
	// committed has an entry for each value that was delivered.
	committed map[string]bool
}

func newDelivery(group string, topics ...string) *delivery {
	return &delivery{group: group, topics: topics, committed: map[string]bool{}}
}

// exactResult is the account of an application with exactly-once results: a number for each key.
type exactResult struct {
	name      string
	mu        sync.Mutex
	want, got map[string]int
}

func newExactResult(name string) *exactResult {
	return &exactResult{name: name, want: map[string]int{}, got: map[string]int{}}
}

func (e *exactResult) expect(key string) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.want[key]++
}

func (y *years) expectAtReaders(r *kgo.Record) {
	if r.Topic == paymentsTopic || r.Topic == invoicesTopic {
		y.counts.expect(string(r.Key))
	}
	for _, d := range []*delivery{y.billing, y.shipping, y.queue, y.sink} {
		if slices.Contains(d.topics, r.Topic) {
			d.pending = append(d.pending, r)
		}
	}
}

func (y *years) startReaders() {
	y.billing, y.shipping = newDelivery("app-billing", ordersTopic, invoicesTopic), newDelivery("app-shipping", ordersTopic, invoicesTopic)
	y.queue, y.sink = newDelivery("app-queue", jobsTopic), newDelivery("connect-copy", archiveTopic)
	y.counts, y.lines = newExactResult("Streams"), newExactResult("the source")
	y.watchResult(y.counts, countsTopic, func(r *kgo.Record) {
		count, previous := assert.Must(strconv.Atoi(string(r.Value))), y.counts.got[string(r.Key)]
		if count <= previous {
			y.find("Streams repeats results", "%s: got %d after %d", r.Key, count, previous)
		}
		y.counts.got[string(r.Key)] = count
	})
	y.watchResult(y.lines, linesTopic, func(r *kgo.Record) { y.lines.got[string(r.Value)]++ })
	y.startConsumers()
}

func (y *years) watchResult(e *exactResult, topic string, apply func(*kgo.Record)) {
	client := y.appClient(kgo.ConsumeTopics(topic))
	repeat(y.t, 0, func(ctx context.Context) {
		fetches := client.PollFetches(ctx)
		e.mu.Lock()
		defer e.mu.Unlock()
		fetches.EachRecord(apply)
	})
}

func (y *years) startConsumers() {
	commits := []kgo.Opt{kgo.HeartbeatInterval(300 * time.Millisecond), kgo.AutoCommitInterval(200 * time.Millisecond)}
	y.consumers = []func(){
		y.consume(y.billing, append(commits, kgo.ConsumerGroup(y.billing.group))...),
		y.consume(y.shipping, append(commits, kgo.ConsumerGroup(y.shipping.group), kgo.ServerSideBalancer())...),
		y.consume(y.queue, kgo.ShareGroup(y.queue.group)),
		y.runStreams(),
	}
}

// consume commits or accepts the records of each poll with the next poll.
func (y *years) consume(d *delivery, options ...kgo.Opt) (stop func()) {
	client := y.appClient(append(options, kgo.ConsumeTopics(d.topics...))...)
	stopPolling := repeat(y.t, 0, func(ctx context.Context) {
		client.PollFetches(ctx).EachRecord(func(r *kgo.Record) { y.deliver(d, string(r.Value)) })
	})
	return func() {
		stopPolling()
		client.Close()
	}
}

func (y *years) deliver(d *delivery, value string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.committed[value] {
		y.find(d.group+" repeats committed records", "%s", value)
		return
	}
	d.committed[value] = false
}

// runStreams counts the payments and invoices by key, through a repartition topic.
func (y *years) runStreams() (stop func()) {
	log := assert.Must(os.OpenFile(y.path("streams.log"), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600))
	y.t.Cleanup(func() { log.Close() })
	config := streams.Config{
		Brokers: y.addrs(), Dir: y.path("streams"), ExactlyOnce: true, Workers: 1, Kafka: y.loginAs("app"),
		Log: slog.New(slog.NewTextHandler(log, nil)),
	}

	return repeat(y.t, time.Second, func(ctx context.Context) {
		topology := streams.New(streamsGroup)
		input := streams.From[string, string](topology, paymentsTopic).Merge(streams.From[string, string](topology, invoicesTopic))
		byKey := streams.GroupBy(input, func(key, _ string) string { return key })
		byKey.Count("counts").ToStream().To(countsTopic, streams.Value(streams.JSON[int64]()))
		err := streams.Run(ctx, topology, config)
		if ctx.Err() == nil {
			y.find("Streams has stopped by itself", "%v", err)
		}
	})
}

func (y *years) awaitReaders() {
	waits := []func(){func() { y.awaitResult(y.lines) }}
	if !y.sinkIsStopped {
		waits = append(waits, func() { y.awaitCommits(y.sink) })
	}
	if y.consumers != nil {
		waits = append(waits, func() { y.awaitResult(y.counts) })
		for _, d := range []*delivery{y.billing, y.shipping, y.queue} {
			waits = append(waits, func() { y.awaitCommits(d) })
		}
	}
	together(waits...)
}

// awaitMembers ends a day without records. Otherwise the nights would follow each other before any application was awake.
func (y *years) awaitMembers() {
	time.Sleep(time.Second) // Until a node's timers have fired, its groups still show the members of the last day.
	y.reach("the groups have members", func(ctx context.Context) error {
		groups, err := y.admin.ListGroups(ctx)
		if err != nil {
			return err
		}
		for _, name := range []string{y.billing.group, y.shipping.group, y.queue.group, y.sink.group, streamsGroup} {
			if groups[name].State != "Stable" {
				return fmt.Errorf("%s is in the state %q", name, groups[name].State)
			}
		}
		return nil
	})
}

func (y *years) awaitResult(e *exactResult) {
	y.reach(e.name+" has all results", func(context.Context) error {
		e.mu.Lock()
		defer e.mu.Unlock()
		for key, got := range e.got {
			if got > e.want[key] {
				y.find(e.name+" is not exact", "%q: got %d, want %d", key, got, e.want[key])
				e.want[key] = got
			}
		}
		for key, want := range e.want {
			if e.got[key] < want {
				return fmt.Errorf("%q: got %d, want %d", key, e.got[key], want)
			}
		}
		return nil
	})
}

func (y *years) awaitCommits(d *delivery) {
	y.reach(d.group+" has committed all records", func(ctx context.Context) error {
		offsets, err := y.positions(ctx, d)
		if err != nil {
			return err
		}
		if d == y.sink {
			y.readSinkFile()
		}
		for _, r := range d.pending {
			if at := offsets[r.Topic][r.Partition].At; at <= r.Offset {
				return fmt.Errorf("the group is at %d, before %s", at, describeRecord(r))
			}
		}

		d.mu.Lock()
		defer d.mu.Unlock()
		for _, r := range d.pending {
			if _, wasDelivered := d.committed[string(r.Value)]; !wasDelivered {
				y.find(d.group+" skips records", "%s", describeRecord(r))
			}
			d.committed[string(r.Value)] = true
		}
		d.pending = nil
		return nil
	})
}

func (y *years) positions(ctx context.Context, d *delivery) (offsets kadm.Offsets, _ error) {
	if d != y.queue {
		fetched, err := listed(y.admin.FetchOffsets(ctx, d.group))
		return fetched.Offsets(), err
	}

	described, err := y.admin.DescribeShareGroupOffsets(ctx, d.group)
	for partition, offset := range described[d.group].Offsets[jobsTopic] {
		offsets.AddOffset(jobsTopic, partition, offset.StartOffset, -1)
	}
	return offsets, err
}

func (y *years) readSinkFile() {
	file := assert.Must(os.OpenFile(y.path("sink.txt"), os.O_CREATE|os.O_RDONLY, 0o600))
	defer file.Close()
	for line := range bytes.Lines(assert.Must(io.ReadAll(io.NewSectionReader(file, y.sinkBytes, math.MaxInt32)))) {
		if value, isWhole := bytes.CutSuffix(line, []byte("\n")); isWhole {
			y.sinkBytes += int64(len(line))
			y.deliver(y.sink, string(value))
		}
	}
}

// readOnce joins a group, commits some records, and abandons the group. The two protocols take turns.
func (y *years) readOnce(group, topic string) {
	options := []kgo.Opt{kgo.ConsumerGroup(group), kgo.ConsumeTopics(topic), kgo.DisableAutoCommit()}
	if y.nights%2 == 0 {
		options = append(options, kgo.ServerSideBalancer())
	}
	y.abandonedGroups[group] = wallTime()
	y.reach("a new group reads", func(ctx context.Context) error {
		client := y.appClient(options...)
		defer client.Close()
		fetches := client.PollRecords(ctx, 1)
		if fetches.NumRecords() == 0 {
			return fmt.Errorf("%s gets no record: %w", group, fetches.Err())
		}
		return client.CommitUncommittedOffsets(ctx)
	})
}
