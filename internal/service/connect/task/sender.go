// SPDX-License-Identifier: Apache-2.0

package task

import (
	"maps"
	"math"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/connect"
	"gregor/internal/client/produce"
	"gregor/internal/service/connect/offsets"
)

// sender produces a source's batches and, in this order, awaits their acknowledgement, stores their positions
// and tells the source. One goroutine owns it.
//
// A position is stored only when Kafka has acknowledged all records up to it, or they were skipped as errors.
// With transactions, the records and their positions are committed together, and no record is skipped after sending.
type sender struct {
	*attempt
	producer     *producer
	acknowledger connect.Acknowledger // may be nil
	boundary     string               // of transactions; empty without them
	incoming     chan *batch          // holds the next batch, which the reader may take back to extend it
	urgent       chan struct{}        // ends the linger time
	window       window

	writer               *produce.Sender
	partitions           map[connect.TopicPartition]*produce.Target
	linger, topicTimeout time.Duration
	maxRetries           int64

	commits       *time.Ticker
	committed     bool // at least once in this attempt
	inTransaction bool

	// What Kafka has acknowledged since the last commit.
	dirty     bool
	changes   offsets.Changes
	originals []connect.Record
	heldBytes int64
}

func newSender(a *attempt, cc clientConfig) (s *sender, err error) {
	s = &sender{
		attempt: a, incoming: make(chan *batch, 1), urgent: make(chan struct{}, 1),
		partitions: map[connect.TopicPartition]*produce.Target{}, changes: offsets.Changes{},
	}
	if err = s.openProducer(cc); err != nil {
		return nil, err
	}
	if a.createsTopics() {
		s.producer.newTopic = a.newTopic
	}
	store, err := a.offsetStore(a.ctx)
	if err != nil {
		return nil, err
	}
	if a.exactlyOnce() {
		s.boundary = a.config.String("transaction.boundary")
		store = s.transactional(store)
		if err := s.initTransactions(); err != nil {
			return nil, err
		}
	}
	return s, a.loadPositions(store)
}

func (s *sender) openProducer(cc clientConfig) (err error) {
	var o produce.Options
	if id := cc.properties["transactional.id"]; id != "" {
		o.TransactionalID = &id
		if o.TransactionsV2, err = s.probeTransactions(cc); err != nil {
			return err
		}
	}
	if s.producer, err = s.newProducer(cc, kgo.MaxVersions(produce.LimitVersions(o.TransactionsV2))); err != nil {
		return err
	}
	o.MaxRequestBytes = s.producer.maxBytes
	o.NotIdempotent, _ = s.producer.OptValue(kgo.DisableIdempotentWrite).(bool)
	s.writer = produce.NewSender(s.producer.Client, o)
	s.linger, _ = s.producer.OptValue(kgo.ProducerLinger).(time.Duration)
	s.maxRetries, _ = s.producer.OptValue(kgo.RecordRetries).(int64)
	s.topicTimeout = time.Duration(min(cc.properties.ProducerNumber("max.block.ms"), math.MaxInt32)) * time.Millisecond
	return nil
}

// run works until incoming is closed and everything is committed.
func (s *sender) run() (err error) {
	defer s.abandonTransaction()
	s.commits = time.NewTicker(s.commitInterval())
	defer s.commits.Stop()
	for stopping := s.stopping.Done(); err == nil; {
		select {
		case b, more := <-s.incoming:
			if !more {
				return s.flush()
			}
			began := time.Now()
			if err = s.accept(b); err == nil {
				s.window.observe(time.Since(began))
				err = s.lingerFrom(began)
			}
		case <-s.commits.C:
			err = s.flush()
		case <-stopping: // Read may never return.
			stopping = nil
			err = s.flush()
		case <-s.ctx.Done():
			err = s.ctx.Err()
		}
	}
	return err
}

// lingerFrom lets the next batch grow until linger.ms after the last one began.
func (s *sender) lingerFrom(began time.Time) error {
	select {
	case <-time.After(s.linger - time.Since(began)):
	case <-s.urgent:
	case <-s.stopping.Done():
	case <-s.commits.C:
		return s.flush()
	}
	return nil
}

// endLinger ends the current or the next linger time. The reader calls it.
func (s *sender) endLinger() {
	select {
	case s.urgent <- struct{}{}:
	default:
	}
}

func (s *sender) accept(b *batch) error {
	if b.barrier != nil {
		err := s.flush()
		if err == nil {
			close(b.barrier)
		}
		return err
	}
	if err := s.ctx.Err(); err != nil {
		return err
	}
	skipped, err := s.deliver(b)
	s.collect(b)
	if err != nil {
		s.effects.refused.Store(s.ctx.Err() == nil)
		if s.boundary == "" {
			_ = s.commit() // This spares duplicates of the earlier Reads, and err is the error that matters.
		}
		return err
	}
	s.stats.add(recordsWritten, b.sent-skipped)
	s.stats.add(recordsActive, -b.sent)
	s.memory.release(&s.memory.inFlight, b.bytes)
	return s.afterBatch(b.boundary)
}

// collect keeps what Kafka has acknowledged of a batch for the next commit.
func (s *sender) collect(b *batch) {
	end := 0
	for _, r := range b.completeReads() {
		s.dirty, end = true, r.end
		maps.Copy(s.changes, r.changes)
	}
	if s.acknowledger != nil {
		s.hold(b.originals[:end], b.bytes)
	}
}

// afterBatch commits or aborts if that must not wait for the interval. The first position never waits: without it,
// a source that begins at the end would skip ahead after a crash. Outside transactions, neither does Acked.
func (s *sender) afterBatch(boundary connect.Boundary) error {
	full := s.heldBytes >= s.memory.limit
	switch {
	case boundary == connect.AbortTransaction:
		return s.abortTransaction()
	case boundary == connect.CommitTransaction || s.boundary == boundaryPoll:
		return s.commit()
	case s.boundary == boundaryConnector && s.heldBytes >= s.memory.transactionLimit():
		return connect.InvalidSetting(taskMemory, "the records of one transaction need more")
	case full || s.stopping.Err() != nil || !s.committed || (s.boundary == "" && s.acknowledger != nil && !s.samples()):
		return s.flush()
	}
	return nil
}

// flush commits all that was sent, unless only the connector may end a transaction.
func (s *sender) flush() error {
	if s.boundary == boundaryConnector {
		return nil
	}
	return s.commit()
}

func (s *sender) commitIfDue() error {
	select {
	case <-s.commits.C:
		return s.commit()
	default:
		return nil
	}
}

// commit makes the acknowledged batches final. In a transaction nothing may be in flight.
func (s *sender) commit() error {
	if err := s.ctx.Err(); err != nil || !s.dirty {
		return err
	}
	s.committed = true
	began := time.Now()
	err := s.storePositions()
	s.stats.addCommit(began, err)
	if err == nil && len(s.originals) > 0 {
		err = s.callWithRetries("Acked", func() error { return s.acknowledger.Acked(s.ctx, s.originals) })
	}
	if len(s.changes) == 0 && len(s.originals) == 0 && !s.effects.ephemeral.Load() {
		s.effects.sent.Store(true) // Records without a position are no progress: a restart reads them again.
	} else if err == nil {
		s.endProbation()
	}
	s.forgetAcknowledged()
	return err
}

func (s *sender) storePositions() error {
	defer s.waits.begin(waitKafka, "the commit of positions")()
	if err := s.deadLetters.flush(); err != nil {
		return err
	}
	if len(s.changes) == 0 {
		return s.endTransaction(s.ctx, true)
	}
	return s.positions.Commit(s.ctx, s.changes)
}

func (s *sender) forgetAcknowledged() {
	clear(s.changes)
	s.dirty = false
	s.originals = nil
	s.heldBytes = 0
}
