// SPDX-License-Identifier: Apache-2.0

// Package load runs clients against a cluster while faults are injected: idempotent
// producers with acks=all, a consumer group that commits what it has read, and a client
// that requests end offsets and committed offsets. They record a history, which package
// history checks. Simulations and tests of real processes use the same clients.
//
// Each client is a goroutine. Start starts them; Finish and Abandon end them and wait.
package load

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/base/wait"
	"gregor/internal/testing/sim/history"
)

// Config configures the clients.
type Config struct {
	// Client returns a new franz-go client of the cluster with these options, besides
	// those that reach the cluster.
	Client func(...kgo.Opt) *kgo.Client
	Seed   uint64

	Topic      string
	Partitions int32
	Replicas   int16
	MinISR     int
	AllButOne  bool // gives the topic gregor.flush.replicas=all-but-one
	Producers  int
	Members    int // of the group of consumers
	// Pause is the mean time between two records of a producer.
	Pause time.Duration
	// Padding is the size of a key that each record gets, to make the logs busy.
	Padding int
}

// maxErrors is how many errors are kept: the first ones matter.
const maxErrors = 20

// serveTimeout is within what time after the last fault every request must succeed.
const serveTimeout = 2 * time.Minute

// group is the consumers' group.
const group = "readers"

// Load is a set of running clients, and the history of what they did and saw.
type Load struct {
	c       Config
	history history.Recorder
	admin   *kadm.Client

	producing, reading context.CancelFunc
	waiting            context.Context // its end stops waiting for responses
	stopWaiting        context.CancelFunc
	// dropMembers ends the members without leaving their group. Leaving would wait for ever if the group has no coordinator.
	dropMembers        context.CancelFunc
	producers, readers sync.WaitGroup
	sent, acked        atomic.Int64

	mu   sync.Mutex // guards errs; a leaf
	errs []string
}

// Start creates the topic and starts the clients. After an error none are running.
func Start(c Config) (*Load, error) {
	w := &Load{c: c, producing: func() {}, reading: func() {}}
	w.waiting, w.stopWaiting = context.WithCancel(context.Background())
	w.admin = kadm.NewClient(c.Client())
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	if _, err := w.admin.CreateTopic(ctx, c.Partitions, c.Replicas, topicSettings(c.MinISR, c.AllButOne), c.Topic); err != nil {
		w.admin.Close()
		return nil, fmt.Errorf("create the topic: %w", err)
	}
	var producing, reading, members context.Context
	members, w.dropMembers = context.WithCancel(context.Background())
	producing, w.producing = context.WithCancel(context.Background())
	reading, w.reading = context.WithCancel(context.Background())
	for i := range c.Producers {
		w.producers.Go(func() { w.produce(producing, i) })
	}
	for i := range c.Members {
		w.readers.Go(func() { w.consume(reading, members, 100+i) })
	}
	w.readers.Go(func() { w.watch(reading) })
	return w, nil
}

func topicSettings(minISR int, allButOne bool) map[string]*string {
	settings := map[string]*string{"min.insync.replicas": new(strconv.Itoa(minISR)), "segment.bytes": new("1048576")}
	if allButOne {
		settings["gregor.flush.replicas"] = new("all-but-one")
	}
	return settings
}

func (w *Load) fail(format string, args ...any) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if len(w.errs) < maxErrors {
		w.errs = append(w.errs, fmt.Sprintf(format, args...))
	}
}

// padding returns about n bytes that do not compress.
func padding(random *rand.Rand, n int) (b []byte) {
	for len(b) < n {
		b = binary.LittleEndian.AppendUint64(b, random.Uint64())
	}
	return b
}

// produce runs an idempotent producer with acks=all.
func (w *Load) produce(ctx context.Context, id int) {
	random := rand.New(rand.NewPCG(w.c.Seed, uint64(1000+id)))
	client := w.c.Client(
		kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.ProducerLinger(time.Duration(random.IntN(10))*time.Millisecond),
		kgo.MaxBufferedRecords(100),
		kgo.StopProducerOnDataLossDetected(),
		kgo.ProduceRequestTimeout(5*time.Second),
	)
	defer client.Close()
	for n := 0; ctx.Err() == nil; n++ {
		p := history.Partition{Topic: w.c.Topic, Index: random.Int32N(w.c.Partitions)}
		value := fmt.Sprintf("%d/%d", id, n)
		answer := w.history.Send(id, p, value, true)
		w.sent.Add(1)
		record := &kgo.Record{Topic: p.Topic, Partition: p.Index, Key: padding(random, w.c.Padding), Value: []byte(value)}
		client.Produce(w.waiting, record, func(r *kgo.Record, err error) {
			if err != nil {
				w.fail("producer %d: %s: %v", id, value, err)
				answer(history.Unknown, -1)
				return
			}
			w.acked.Add(1)
			answer(history.Done, r.Offset)
		})
		_ = wait.Sleep(ctx, time.Duration(random.ExpFloat64()*float64(w.c.Pause)))
	}
	if err := client.Flush(w.waiting); err != nil {
		w.fail("producer %d has %d records that are not acknowledged %v after the last fault", id, client.BufferedProduceRecords(), serveTimeout)
	}
}

// consume runs a member of the group, which commits the offsets of what it has read.
func (w *Load) consume(ctx, members context.Context, id int) {
	client := w.c.Client(kgo.ConsumerGroup(group), kgo.ConsumeTopics(w.c.Topic), kgo.DisableAutoCommit(), kgo.BlockRebalanceOnPoll(),
		kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()), kgo.FetchMaxWait(500*time.Millisecond), kgo.WithContext(members),
		kgo.SessionTimeout(6*time.Second), kgo.HeartbeatInterval(time.Second), kgo.RebalanceTimeout(10*time.Second),
		kgo.OnPartitionsAssigned(func(_ context.Context, _ *kgo.Client, got map[string][]int32) {
			for topic, ps := range got {
				for _, p := range ps {
					w.history.Assign(id, group, history.Partition{Topic: topic, Index: p})
				}
			}
		}))
	defer client.CloseAllowingRebalance()
	for ctx.Err() == nil {
		fetches := client.PollFetches(ctx)
		fetches.EachPartition(func(p kgo.FetchTopicPartition) { w.polled(id, p) })
		if fetches.NumRecords() > 0 {
			w.commit(ctx, client)
		}
		client.AllowRebalance()
	}
}

func (w *Load) polled(reader int, p kgo.FetchTopicPartition) {
	if len(p.Records) == 0 {
		return
	}
	var rs []history.Record
	for _, r := range p.Records {
		rs = append(rs, history.Record{Offset: r.Offset, Value: string(r.Value), Epoch: r.LeaderEpoch})
	}
	w.history.Poll(reader, history.Partition{Topic: p.Topic, Index: p.Partition}, rs)
}

func (w *Load) commit(ctx context.Context, client *kgo.Client) {
	offsets := client.UncommittedOffsets()
	answers := map[history.Partition]func(history.Outcome){}
	for topic, ps := range offsets {
		for p, at := range ps {
			k := history.Partition{Topic: topic, Index: p}
			answers[k] = w.history.Commit(group, k, at.Offset)
		}
	}
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	client.CommitOffsetsSync(ctx, offsets, func(_ *kgo.Client, _ *kmsg.OffsetCommitRequest, resp *kmsg.OffsetCommitResponse, err error) {
		if err != nil {
			return // the outcome stays unknown
		}
		for _, t := range resp.Topics {
			for _, p := range t.Partitions {
				if f := answers[history.Partition{Topic: t.Topic, Index: p.Partition}]; f != nil && p.ErrorCode == 0 {
					f(history.Done)
				}
			}
		}
	})
}

// watch requests end offsets and committed offsets repeatedly.
func (w *Load) watch(ctx context.Context) {
	for ctx.Err() == nil {
		w.look(ctx)
		_ = wait.Sleep(ctx, 200*time.Millisecond)
	}
}

func (w *Load) look(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	ends, commits := map[history.Partition]func(int64, int32){}, map[history.Partition]func(int64, int32){}
	for i := range w.c.Partitions {
		p := history.Partition{Topic: w.c.Topic, Index: i}
		ends[p], commits[p] = w.history.Look("", p), w.history.Look(group, p)
	}
	listed, err := w.admin.ListEndOffsets(ctx, w.c.Topic)
	if err == nil || errors.As(err, new(*kadm.ShardErrors)) {
		listed.Each(func(o kadm.ListedOffset) {
			if o.Err == nil {
				ends[history.Partition{Topic: o.Topic, Index: o.Partition}](o.Offset, o.LeaderEpoch)
			}
		})
	}
	if fetched, err := w.admin.FetchOffsets(ctx, group); err == nil {
		fetched.Each(func(o kadm.OffsetResponse) {
			if o.Err == nil {
				commits[history.Partition{Topic: o.Topic, Index: o.Partition}](o.At, 0)
			}
		})
	}
}

// Finish ends the load after all faults have ended: it waits until every record is
// acknowledged, reads the whole log once more, and closes the clients.
func (w *Load) Finish() {
	w.producing()
	timer := time.AfterFunc(serveTimeout, w.stopWaiting)
	w.producers.Wait()
	timer.Stop()
	w.stopWaiting()
	w.reading()
	w.readers.Wait()
	w.readAll()
	w.look(context.Background())
	w.admin.Close()
}

// Abandon ends the load without waiting for responses, for clusters that have failed.
func (w *Load) Abandon() {
	w.stopWaiting()
	w.producing()
	w.reading()
	w.dropMembers()
	w.producers.Wait()
	w.readers.Wait()
	w.admin.Close()
}

// readAll reads the topic from the first record to the last.
func (w *Load) readAll() {
	ctx, cancel := context.WithTimeout(context.Background(), serveTimeout)
	defer cancel()
	ends, err := w.ends(ctx)
	if err != nil {
		w.fail("no end offsets %v after the last fault: %v", serveTimeout, err)
		return
	}
	missing := map[int32]int64{}
	from := map[int32]kgo.Offset{}
	ends.Each(func(o kadm.ListedOffset) {
		if o.Offset > 0 {
			missing[o.Partition] = o.Offset
			from[o.Partition] = kgo.NewOffset().At(0)
		}
	})
	client := w.c.Client(
		kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{w.c.Topic: from}),
		kgo.ConsumeResetOffset(kgo.NoResetOffset()),
	)
	defer client.Close()
	for len(missing) > 0 {
		fetches := client.PollFetches(ctx)
		if ctx.Err() != nil {
			w.fail("the log cannot be read to its end after the last fault: ends %v", missing)
			return
		}
		fetches.EachPartition(func(p kgo.FetchTopicPartition) {
			w.polled(999, p)
			if n := len(p.Records); n > 0 && p.Records[n-1].Offset+1 >= missing[p.Partition] {
				delete(missing, p.Partition)
			}
		})
	}
}

// ends requests the end offsets until every partition responds.
func (w *Load) ends(ctx context.Context) (kadm.ListedOffsets, error) {
	for {
		ask, cancel := context.WithTimeout(ctx, 10*time.Second)
		ends, err := w.admin.ListEndOffsets(ask, w.c.Topic)
		cancel()
		if err == nil {
			err = ends.Error()
		}
		if err == nil || ctx.Err() != nil {
			return ends, err
		}
		_ = wait.Sleep(ctx, 100*time.Millisecond)
	}
}

// Errors returns the errors that clients got and must not get.
func (w *Load) Errors() []string {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.Clone(w.errs)
}

// Sent returns the number of records that were sent.
func (w *Load) Sent() int64 { return w.sent.Load() }

// Acknowledged returns the number of records that were acknowledged.
func (w *Load) Acknowledged() int64 { return w.acked.Load() }

// History returns what the clients did and saw so far.
func (w *Load) History() *history.History { return w.history.History() }

// Wrong returns the errors and the anomalies of the history. Call it after the load has
// ended.
func (w *Load) Wrong() []string {
	out := w.Errors()
	found := history.Check(w.History())
	for i, a := range found {
		if i == maxErrors {
			return append(out, fmt.Sprintf("and %d more", len(found)-i))
		}
		out = append(out, a.String())
	}
	return out
}
