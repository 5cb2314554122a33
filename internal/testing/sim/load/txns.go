// SPDX-License-Identifier: Apache-2.0

package load

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/base/wait"
	"gregor/internal/testing/sim/history"
)

// TxnConfig configures clients that use transactions.
type TxnConfig struct {
	// Options returns the options of a new client, on a host of its own.
	Options func() []kgo.Opt
	Seed    uint64

	Partitions int32 // of each topic
	Replicas   int16
	MinISR     int
	AllButOne  bool // gives the topics gregor.flush.replicas=all-but-one
	// Transformers is the number of transactional ids of each of the two stages.
	Transformers int
	// Pause is the mean time between two inputs.
	Pause time.Duration
	// Timeout is the transaction timeout.
	Timeout time.Duration
}

// stages make two copies of each input, and one copy of each of those.
var stages = []history.Stage{{Group: "first", From: "in", To: "mid", Copies: 2}, {Group: "second", From: "mid", To: "out", Copies: 1}}

// Txns is a chain of programs that consume, transform and produce records in
// transactions, and the history of what they did and saw. At random they abort, crash
// within a transaction, let one time out, or run twice with the same transactional id.
type Txns struct {
	c       TxnConfig
	history history.TxnRecorder
	admin   *kadm.Client

	producing, working, reading context.CancelFunc
	waiting                     context.Context // its end stops waiting for responses
	stopWaiting                 context.CancelFunc
	producers, workers, readers sync.WaitGroup
	committed, aborted, unknown atomic.Int64
	zombies, crashes, overdue   atomic.Int64
	faultless                   atomic.Bool // programs do not fail on purpose any more

	mu    sync.Mutex // guards the rest; a leaf
	errs  []string
	hangs []history.Anomaly
}

// StartTxns creates the topics and starts the clients. After an error none are running.
func StartTxns(c TxnConfig) (*Txns, error) {
	w := &Txns{c: c}
	client, err := kgo.NewClient(c.Options()...)
	if err != nil {
		return nil, err
	}
	w.waiting, w.stopWaiting = context.WithCancel(context.Background())
	w.admin = kadm.NewClient(client)
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	configs := topicSettings(c.MinISR, c.AllButOne)
	for _, topic := range []string{"in", "mid", "out"} {
		if _, err := w.admin.CreateTopic(ctx, c.Partitions, c.Replicas, configs, topic); err != nil {
			w.admin.Close()
			return nil, fmt.Errorf("create topic %s: %w", topic, err)
		}
	}
	var producing, working, reading context.Context
	producing, w.producing = context.WithCancel(context.Background())
	working, w.working = context.WithCancel(context.Background())
	reading, w.reading = context.WithCancel(context.Background())
	w.producers.Go(func() { w.produceInputs(producing) })
	for i, s := range stages {
		w.history.Stage(s)
		for k := range c.Transformers {
			w.workers.Go(func() { w.transform(working, s, i*100+k) })
		}
	}
	w.readers.Go(func() { w.readCommitted(reading) })
	return w, nil
}

func (w *Txns) fail(format string, args ...any) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if len(w.errs) < maxErrors {
		w.errs = append(w.errs, fmt.Sprintf(format, args...))
	}
}

// client returns a client that ends with ctx.
func (w *Txns) client(ctx context.Context, opts ...kgo.Opt) *kgo.Client {
	client, err := kgo.NewClient(slices.Concat(w.c.Options(), []kgo.Opt{kgo.WithContext(ctx)}, opts)...)
	if err != nil {
		panic(err) // a test bug: an invalid option
	}
	return client
}

// produceInputs produces the inputs of the first stage, without transactions.
func (w *Txns) produceInputs(ctx context.Context) {
	random := rand.New(rand.NewPCG(w.c.Seed, 500))
	client := w.client(
		w.waiting,
		kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.MaxBufferedRecords(100),
		kgo.ProduceRequestTimeout(5*time.Second),
	)
	defer client.Close()
	for n := 0; ctx.Err() == nil; n++ {
		record := &kgo.Record{Topic: "in", Partition: random.Int32N(w.c.Partitions), Value: []byte("i" + strconv.Itoa(n))}
		client.Produce(w.waiting, record, func(_ *kgo.Record, err error) {
			if err != nil {
				w.fail("input %d: %v", n, err)
			}
		})
		_ = wait.Sleep(ctx, time.Duration(random.ExpFloat64()*float64(w.c.Pause)))
	}
	if err := client.Flush(w.waiting); err != nil {
		w.fail("there are %d inputs that are not acknowledged %v after the last fault", client.BufferedProduceRecords(), serveTimeout)
	}
}

// record adds records that a read_committed consumer got to the history.
func (w *Txns) record(t kgo.FetchTopicPartition) []history.Record {
	var rs []history.Record
	for _, r := range t.Records {
		if !r.Attrs.IsControl() {
			rs = append(rs, history.Record{Offset: r.Offset, Value: string(r.Value), Epoch: r.LeaderEpoch})
		}
	}
	if len(rs) > 0 {
		w.history.Find(history.Partition{Topic: t.Topic, Index: t.Partition}, rs)
	}
	return rs
}

// readCommitted runs a read_committed consumer of the outputs.
func (w *Txns) readCommitted(ctx context.Context) {
	client := w.client(ctx, kgo.ConsumeTopics("mid", "out"), kgo.FetchIsolationLevel(kgo.ReadCommitted()),
		kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()), kgo.FetchMaxWait(500*time.Millisecond))
	defer client.Close()
	for ctx.Err() == nil {
		client.PollFetches(ctx).EachPartition(func(t kgo.FetchTopicPartition) { w.record(t) })
	}
}

// Finish ends the load after all faults have ended: each stage processes all its inputs,
// every transaction ends, and all topics are read once more.
func (w *Txns) Finish() {
	w.faultless.Store(true)
	w.producing()
	timer := time.AfterFunc(serveTimeout, w.stopWaiting)
	w.producers.Wait()
	for _, s := range stages {
		w.await(s)
	}
	w.working()
	w.workers.Wait()
	timer.Stop()
	w.stopWaiting()
	w.reading()
	w.readers.Wait()
	w.readFinalState()
}

// readFinalState waits until every transaction has ended, and reads all topics and offsets.
func (w *Txns) readFinalState() {
	w.awaitTxnsEnded()
	for _, topic := range []string{"in", "mid", "out"} {
		for _, committed := range []bool{true, false} {
			records, err := w.readTopic(topic, committed)
			if err != nil {
				w.fail("topic %s cannot be read to its end after the last fault: %v", topic, err)
			}
			for p, rs := range records {
				w.history.Finish(history.Partition{Topic: topic, Index: p}, rs, committed)
			}
		}
	}
	for _, s := range stages {
		w.offsets(s, func(p history.Partition, at int64) { w.history.Offset(s.Group, p, at) })
	}
	w.admin.Close()
}

// Abandon ends the load without waiting for responses, for clusters that have failed.
func (w *Txns) Abandon() {
	w.stopWaiting()
	w.producing()
	w.working()
	w.reading()
	w.producers.Wait()
	w.workers.Wait()
	w.readers.Wait()
	w.admin.Close()
}

// Committed returns the number of transactions whose commit was acknowledged.
func (w *Txns) Committed() int64 { return w.committed.Load() }

// String summarizes what the clients did.
func (w *Txns) String() string {
	return fmt.Sprintf("transactions: %d committed, %d aborted, %d with an unknown outcome; %d crashes, %d zombies, %d timeouts",
		w.committed.Load(), w.aborted.Load(), w.unknown.Load(), w.crashes.Load(), w.zombies.Load(), w.overdue.Load())
}

// Wrong returns the errors and the anomalies of the history. Call it after the load has
// ended.
func (w *Txns) Wrong() []string {
	w.mu.Lock()
	defer w.mu.Unlock()
	out := slices.Clone(w.errs)
	found := append(slices.Clone(w.hangs), history.CheckTxns(w.history.Txns())...)
	for i, a := range found {
		if i == maxErrors {
			return append(out, fmt.Sprintf("and %d more", len(found)-i))
		}
		out = append(out, a.String())
	}
	return out
}
