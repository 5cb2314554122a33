// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/streams/internal/format"
	"gregor/streams/internal/task"
)

const (
	transactionTimeout = 10 * time.Second // as in Java Streams
	maxQueuedBytes     = 16 << 20         // of results, and of changelogs; as many may be in flight
	linger             = 20 * time.Millisecond
	metadataMaxAge     = 5 * time.Minute
	batchOverhead      = 100 // at most, for a batch of one record
	headerOverhead     = 10
	stickyRecords      = 256 // without a key, go to one partition in a row
)

// LeaveTimeout limits requests that only save other instances from waiting.
const LeaveTimeout = 2 * time.Second

// Without a transaction, a changelog record must not be written before the results that go with it.
// After a crash the store would be ahead of them, and the replayed input would not yield them again.
// So records are sent in stages, and each stage waits until those before it are acknowledged.
const (
	resultStage = iota // in a transaction, all records
	stepStage          // changelogs whose results are all queued between two steps of the tasks
	commitStage        // this and later ones: changelogs whose results other operators may hold until a commit
)

// Changelog describes the writes of one task to the changelog of a store.
type Changelog struct {
	Below int          // as in plan.Subtopology
	End   atomic.Int64 // the offset after the last acknowledged record
}

// Producer sends records and commits for one goroutine. After an error it can only be closed.
//
// It encodes records straight into batches. franz-go's producer allocates and locks
// for each record, which costs more than most operators do.
type Producer struct {
	*Client
	sender    *sender
	maxRecord int
	topics    map[string]*outputTopic
	last      *outputTopic // spares most records a lookup
	stages    []stage
	sentAt    time.Time
	inFlight  chan error // the result of the sender; nil while it is idle
	wake      func()
	dirty     bool // records were sent since the last commit
	err       error
}

type stage struct {
	queued []*outputPartition // those with batches
	bytes  int                // of these batches
}

type outputTopic struct {
	name       string
	partitions []*outputPartition
	countedAt  time.Time
	keyless    uint64
}

type outputPartition struct {
	target  *target
	batches []*batch
}

// Producer returns a producer. With a transactional id, it ends the transaction that a predecessor
// left open. wake asks for a call of Dispatch, from any goroutine. Without a transactional id,
// nothing fences the producer, so each request waits for permit.
func (c Cluster) Producer(ctx context.Context, transactionalID string, commitEvery time.Duration, wake func(), permit func(context.Context) error) (*Producer, error) {
	defaults := []kgo.Opt{kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.TransactionTimeout(transactionTimeout + commitEvery)}
	client, err := c.client(defaults, []kgo.Opt{kgo.RequiredAcks(kgo.AllISRAcks())})
	if err != nil {
		return nil, err
	}
	limit, _ := client.kgo.OptValue(kgo.ProducerBatchMaxBytes).(int32)
	p := &Producer{Client: client, sender: newSender(client), maxRecord: int(limit) - batchOverhead, topics: map[string]*outputTopic{}, stages: make([]stage, commitStage), wake: wake}
	if transactionalID == "" {
		p.sender.permit = permit
		return p, nil
	}
	p.sender.transactionalID = &transactionalID
	if err = c.Retry(ctx, "initialize transactions", p.sender.initialize); err != nil {
		client.Close()
		return nil, err
	}
	return p, nil
}

// Fail prevents further commits, unless err is nil.
func (p *Producer) Fail(err error) {
	if p.err == nil && err != nil {
		p.err = err
	}
}

// Err returns the first failure.
func (p *Producer) Err() error { return p.err }

// Dirty reports whether records were sent since the last commit.
func (p *Producer) Dirty() bool { return p.dirty }

// Full reports whether so many records wait for a commit that it is due.
func (p *Producer) Full() bool {
	bytes := 0
	for _, s := range p.stages[commitStage:] {
		bytes += s.bytes
	}
	return bytes > maxQueuedBytes
}

// Send copies and queues a record. It refuses one that is too large; all other errors go to Err.
// log is nil unless the record belongs to a changelog.
func (p *Producer) Send(ctx context.Context, o *task.Output, log *Changelog) error {
	size := len(o.Key) + len(o.Value)
	for _, h := range o.Headers {
		size += len(h.Key) + len(h.Value) + headerOverhead
	}
	if size > p.maxRecord {
		return fmt.Errorf("a record for topic %q has %d bytes, and the limit is %d: raise kgo.ProducerBatchMaxBytes in Config.Kafka and the topic's max.message.bytes", o.Topic, size, p.maxRecord)
	}
	p.dirty = true
	if to := p.partition(ctx, o); to != nil {
		s := p.stageOf(log)
		s.bytes += p.batchWithRoom(s, to, size).add(o, log)
	}
	if p.stages[resultStage].bytes > maxQueuedBytes {
		p.sendQueued(ctx, p.stages[:stepStage])
	}
	return nil
}

func (p *Producer) stageOf(log *Changelog) *stage {
	if log == nil || p.sender.transactionalID != nil {
		return &p.stages[resultStage]
	}
	for len(p.stages) <= stepStage+log.Below {
		p.stages = append(p.stages, stage{})
	}
	return &p.stages[stepStage+log.Below]
}

// partition chooses the partition of a record. It returns nil after a failure.
func (p *Producer) partition(ctx context.Context, o *task.Output) *outputPartition {
	if p.last == nil || p.last.name != o.Topic {
		if p.topics[o.Topic] == nil {
			p.topics[o.Topic] = &outputTopic{name: o.Topic, keyless: uint64(rand.Uint32())}
		}
		p.last = p.topics[o.Topic]
	}
	t := p.last
	if p.err == nil && (t.countedAt.IsZero() || int(o.Partition) >= len(t.partitions)) {
		p.Fail(p.countPartitions(ctx, o.Topic, t))
	}
	switch n := int32(len(t.partitions)); {
	case p.err != nil:
	case o.Partition >= n || o.Partition < task.ByKey:
		p.Fail(fmt.Errorf("cannot write to partition %d of topic %q, which has %d partitions", o.Partition, o.Topic, n))
	case o.Partition != task.ByKey:
		return t.partitions[o.Partition]
	case o.Key != nil:
		return t.partitions[format.Partition(o.Key, n)]
	default:
		t.keyless++
		return t.partitions[t.keyless/stickyRecords%uint64(n)]
	}
	return nil
}

func (p *Producer) countPartitions(ctx context.Context, name string, t *outputTopic) error {
	n, err := p.Sink(ctx, name)
	for i := int32(len(t.partitions)); i < n; i++ {
		t.partitions = append(t.partitions, &outputPartition{target: &target{Partition: Partition{name, i}, leader: -1}})
	}
	t.countedAt = time.Now()
	return err
}

func (p *Producer) batchWithRoom(s *stage, to *outputPartition, size int) *batch {
	if n := len(to.batches); n == 0 {
		s.queued = append(s.queued, to)
	} else if last := to.batches[n-1]; last.size()+size <= p.maxRecord {
		return last
	}
	b := newBatch()
	to.batches = append(to.batches, b)
	return b
}

// Dispatch is called between steps, and sends the queued records unless others are in flight.
// If the caller has more to process, it lets batches fill for a short time.
func (p *Producer) Dispatch(ctx context.Context, more bool) {
	if len(p.inFlight) > 0 {
		p.awaitSender()
	}
	full := p.stages[resultStage].bytes+p.stages[stepStage].bytes > maxQueuedBytes
	if full || p.inFlight == nil && (!more || time.Since(p.sentAt) > linger) {
		p.sendQueued(ctx, p.stages[:commitStage])
	}
}

// sendQueued waits until the sender is idle, and gives it the batches of some stages.
func (p *Producer) sendQueued(ctx context.Context, stages []stage) {
	p.awaitSender()
	if p.err != nil {
		return
	}
	var rounds [][]*target
	for i := range stages {
		if len(stages[i].queued) > 0 {
			rounds = append(rounds, p.take(&stages[i]))
		}
	}
	if rounds == nil {
		return
	}
	result := make(chan error, 1)
	p.sentAt, p.inFlight = time.Now(), result
	go func() {
		var err error
		for i := 0; i < len(rounds) && err == nil; i++ {
			err = p.sender.send(ctx, rounds[i])
		}
		result <- err
		p.wake()
	}()
}

// take empties a stage, and returns the targets that now have its batches.
func (p *Producer) take(s *stage) []*target {
	targets := make([]*target, len(s.queued))
	for i, q := range s.queued {
		targets[i], q.target.batches, q.batches = q.target, q.batches, nil
		if t := p.topics[q.target.Topic]; time.Since(t.countedAt) > metadataMaxAge {
			t.countedAt = time.Time{}
		}
	}
	s.queued, s.bytes = s.queued[:0], 0
	return targets
}

func (p *Producer) awaitSender() {
	if p.inFlight == nil {
		return
	}
	err := <-p.inFlight
	if errors.Is(err, kerr.MessageTooLarge) {
		err = fmt.Errorf("%w: raise the topic's max.message.bytes, or set kgo.ProducerBatchMaxBytes in Config.Kafka to it", err)
	}
	p.inFlight = nil
	p.Fail(err)
}

func (p *Producer) flush(ctx context.Context) {
	p.sendQueued(ctx, p.stages)
	p.awaitSender()
}

// Close tries to abort an open transaction, which would block readers until it times out.
func (p *Producer) Close() {
	defer p.Client.Close()
	p.sender.stop()
	p.awaitSender()
	if p.dirty && p.sender.transactionalID != nil {
		ctx, cancel := context.WithTimeout(context.Background(), LeaveTimeout)
		defer cancel()
		_ = p.sender.initialize(ctx) // unlike EndTxn, this is valid in every state
	}
}
