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

	"gregor/internal/client/produce"
	"gregor/internal/protocol/batch"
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
	requestOverhead    = 1024 // of a request, besides its partitions
	stickyRecords      = 256  // without a key, go to one partition in a row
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
// At most one further goroutine sends. While inFlight is not nil, it owns the sender and all targets,
// and the caller's goroutine fills the batches of the outputPartitions.
type Producer struct {
	*Client
	sender    *produce.Sender
	maxRecord int
	topics    map[string]*outputTopic
	last      *outputTopic   // spares most records a lookup
	headers   []batch.Header // Its memory serves one record after another.
	stages    []stage
	sentAt    time.Time
	inFlight  chan error // the result of the sender; nil while it is idle
	wake      func()
	dirty     bool // records were sent since the last commit
	err       error
	closing   context.Context // It ends when Close is called.
	interrupt context.CancelFunc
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
	target  *produce.Target
	batches []*produce.Batch
	logs    []*Changelog // For each batch, it has the changelog of its records, or nil.
}

// Producer returns a producer. With a transactional id, it ends the transaction that a predecessor
// left open. wake asks for a call of Dispatch, from any goroutine. Without a transactional id,
// nothing fences the producer, so each request waits for permit.
func (c Cluster) Producer(
	ctx context.Context, transactionalID string, commitEvery time.Duration, wake func(), permit func(context.Context) error,
) (*Producer, error) {
	defaults := []kgo.Opt{kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.TransactionTimeout(transactionTimeout + commitEvery)}
	client, err := c.client(defaults, []kgo.Opt{kgo.RequiredAcks(kgo.AllISRAcks())})
	if err != nil {
		return nil, err
	}
	maxBatch, _ := client.kgo.OptValue(kgo.ProducerBatchMaxBytes).(int32)
	maxRequest, _ := client.kgo.OptValue(kgo.BrokerMaxWriteBytes).(int32)
	options := produce.Options{
		TransactionsV2:  c.TransactionsV2,
		MaxRequestBytes: max(int(maxRequest)-requestOverhead, 1),
		UsualBatchBytes: int(maxBatch),
	}
	if transactionalID == "" {
		options.BeforeRequest = permit
	} else {
		options.TransactionalID = &transactionalID
	}
	p := &Producer{
		Client:    client,
		sender:    produce.NewSender(client.kgo, options),
		maxRecord: int(maxBatch) - batchOverhead,
		topics:    map[string]*outputTopic{},
		stages:    make([]stage, commitStage),
		wake:      wake,
	}
	if p.sender.Transactional() {
		if err := c.Retry(ctx, "initialize transactions", p.sender.Initialize); err != nil {
			client.Close()
			return nil, err
		}
	}
	p.closing, p.interrupt = context.WithCancel(context.Background())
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
		p.enqueue(to, o, size, log)
	}
	if p.stages[resultStage].bytes > maxQueuedBytes {
		p.sendQueued(ctx, p.stages[:stepStage])
	}
	return nil
}

func (p *Producer) stageOf(log *Changelog) *stage {
	if log == nil || p.sender.Transactional() {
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
		t.partitions = append(t.partitions, &outputPartition{target: produce.NewTarget(name, i)})
	}
	t.countedAt = time.Now()
	return err
}

// enqueue adds a record of about size bytes to the last batch of its partition, or to a new one.
func (p *Producer) enqueue(to *outputPartition, o *task.Output, size int, log *Changelog) {
	s := p.stageOf(log)
	last := len(to.batches) - 1
	if last < 0 {
		s.queued = append(s.queued, to)
	}
	if last < 0 || to.batches[last].Size()+size > p.maxRecord {
		to.batches = append(to.batches, produce.NewBatch())
		to.logs = append(to.logs, nil)
		last++
	}
	if log != nil {
		to.logs[last] = log
	}
	at := o.Time
	if at < 0 {
		at = time.Now().UnixMilli()
	}
	if len(o.Headers) == 0 {
		s.bytes += to.batches[last].Add(at, o.Key, o.Value, nil)
		return
	}
	p.headers = format.AppendBatchHeaders(p.headers[:0], o.Headers)
	s.bytes += to.batches[last].Add(at, o.Key, o.Value, p.headers)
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
	var rounds [][]*produce.Target
	for i := range stages {
		if len(stages[i].queued) > 0 {
			rounds = append(rounds, p.take(&stages[i]))
		}
	}
	if rounds == nil {
		return
	}
	result := make(chan error, 1)
	p.sentAt = time.Now()
	p.inFlight = result
	go func() {
		var err error
		for i := 0; i < len(rounds) && err == nil; i++ {
			err = p.deliver(ctx, rounds[i])
		}
		result <- err
		p.wake()
	}()
}

// take empties a stage, and returns the targets that now have its batches.
func (p *Producer) take(s *stage) []*produce.Target {
	targets := make([]*produce.Target, len(s.queued))
	for i, q := range s.queued {
		targets[i] = q.handOver()
		if t := p.topics[q.target.Topic]; time.Since(t.countedAt) > metadataMaxAge {
			t.countedAt = time.Time{}
		}
	}
	s.queued = s.queued[:0]
	s.bytes = 0
	return targets
}

// handOver moves the batches to the target, which must have none.
func (q *outputPartition) handOver() *produce.Target {
	logs := q.logs
	q.target.Batches = q.batches
	q.target.Acknowledged = func(offset int64, records int) {
		// A broker may not know the offset of a duplicate.
		if logs[0] != nil && offset >= 0 {
			logs[0].End.Store(offset + int64(records))
		}
		logs = logs[1:]
	}
	q.batches = nil
	q.logs = nil
	return q.target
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
	p.interrupt()
	p.awaitSender()
	if p.dirty && p.sender.Transactional() {
		ctx, cancel := context.WithTimeout(context.Background(), LeaveTimeout)
		defer cancel()
		// Unlike EndTxn, this is valid in every state. If it fails, the transaction times out.
		_ = p.sender.Initialize(ctx)
	}
}
