// SPDX-License-Identifier: Apache-2.0

package client

// This file lets a record create its topic, and nothing else.
//
// franz-go refreshes the metadata of every topic that it has ever written to. With its own option
// for automatic creation, each refresh brings back the deleted topics among them. So no producer
// has that option, and a Producer asks for the creation itself:
//
//  1. It asks before it passes on a record whose topic the client does not know to exist.
//  2. It asks again while records wait for a missing topic, because a creation can fail, and a
//     client learns of a deletion only after it has sent a record.
//  3. It makes the client forget a topic that stays missing while no record waits. Otherwise the
//     client would refresh all its topics ten times a second, for as long as it runs.

import (
	"cmp"
	"context"
	"errors"
	"math"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	// creationInterval is the shortest time between two requests to create a topic.
	creationInterval = 50 * time.Millisecond
	// lookupTimeout limits each request for a topic.
	lookupTimeout = 5 * time.Second
	// refreshesPerSweep is the time between two searches for topics to forget, in the client's
	// shortest intervals between refreshes. That is ten seconds by default.
	refreshesPerSweep = 100
)

// Producer is a client whose Produce and TryProduce create a record's topic, if the brokers allow
// automatic creation. It is safe for concurrent use. Its goroutine ends when the client is closed.
type Producer struct {
	*kgo.Client
	defaultTopic string
	topics       sync.Map      // *usedTopic by name
	busy         chan struct{} // capacity 1: records may be waiting
	marks        atomic.Int64  // grows whenever the client begins a topic from scratch
	purging      sync.Mutex    // is held while the client forgets a topic
}

// usedTopic is a topic that a Producer has got records for.
type usedTopic struct {
	name string
	// begun is the value of Producer.marks from the topic's first use or its last Forget.
	begun atomic.Int64
	// waiting counts the records without a result. It is negative once the topic is being forgotten.
	waiting atomic.Int64
	// written tells whether the last record with a result was written.
	written atomic.Bool
	// forgotten is closed when neither the client nor the Producer has the topic any more.
	forgotten chan struct{}
	// wasMissing is set by a sweep that finds the topic missing. Only the sweeps use it.
	wasMissing bool
	// refusal is why the brokers have refused the last request for the creation, or nil.
	refusal atomic.Pointer[kerr.Error]

	mu    sync.Mutex // is held during a request for the creation, and guards asked
	asked time.Time
}

// NewProducer returns a Producer that writes through cl. Nobody else may produce with cl.
func NewProducer(cl *kgo.Client) *Producer {
	p := &Producer{Client: cl, busy: make(chan struct{}, 1)}
	p.defaultTopic, _ = cl.OptValue(kgo.DefaultProduceTopic).(string)
	go p.watch()
	return p
}

// produceFunc is the Produce or TryProduce of a client.
type produceFunc func(context.Context, *kgo.Record, func(*kgo.Record, error))

// Produce is kgo's, except that it may wait for one request if the topic is new or missing.
func (p *Producer) Produce(ctx context.Context, r *kgo.Record, done func(*kgo.Record, error)) {
	p.send(ctx, p.Client.Produce, r, done)
}

// TryProduce is Produce, but fails the record if the client's buffer is full.
func (p *Producer) TryProduce(ctx context.Context, r *kgo.Record, done func(*kgo.Record, error)) {
	p.send(ctx, p.Client.TryProduce, r, done)
}

func (p *Producer) send(ctx context.Context, produce produceFunc, r *kgo.Record, done func(*kgo.Record, error)) {
	if r.Topic == "" {
		r.Topic = p.defaultTopic
	}
	t := p.use(r.Topic)

	var refusal *kerr.Error
	isFlowing := t.written.Load() && t.waiting.Load() > 1 // Step 2 covers such a topic, at less cost.
	if !isFlowing && p.isMissing(t) {
		p.create(ctx, t)
		refusal = t.refusal.Load()
	} else if t.refusal.Load() != nil {
		t.refusal.Store(nil)
	}
	if refusal != nil {
		// The client fails a cancelled record at once, and still reports one result at a time.
		cancelled, cancel := context.WithCancel(ctx)
		cancel()
		ctx = cancelled
	}

	produce(ctx, r, func(r *kgo.Record, err error) {
		t.waiting.Add(-1)
		if written := err == nil; written != t.written.Load() {
			t.written.Store(written)
		}
		if err != nil {
			err = explainMissing(err, cmp.Or(refusal, t.refusal.Load()))
		}
		done(r, err)
	})
}

// explainMissing replaces an error that follows from a refused creation by that refusal.
func explainMissing(err error, refusal *kerr.Error) error {
	if refusal != nil && (errors.Is(err, context.Canceled) || errors.Is(err, kerr.UnknownTopicOrPartition)) {
		return refusal
	}
	return err
}

// use counts one more record that waits for a topic.
func (p *Producer) use(topic string) *usedTopic {
	for {
		found, ok := p.topics.Load(topic)
		if !ok {
			fresh := &usedTopic{name: strings.Clone(topic), forgotten: make(chan struct{})}
			fresh.begun.Store(p.marks.Add(1))
			found, _ = p.topics.LoadOrStore(fresh.name, fresh)
		}

		t, _ := found.(*usedTopic)
		if t.waiting.Add(1) > 0 {
			p.markBusy()
			return t
		}
		<-t.forgotten
	}
}

func (p *Producer) markBusy() {
	select {
	case p.busy <- struct{}{}:
	default:
	}
}

// isMissing reports whether the client has no metadata of the topic, or knows that it does not exist.
func (p *Producer) isMissing(t *usedTopic) bool {
	// For a partition that does not exist, the client returns the error of the whole topic.
	if _, _, err := p.PartitionLeader(t.name, math.MaxInt32); err != nil {
		return errors.Is(err, kerr.UnknownTopicOrPartition)
	}
	leader, _, err := p.PartitionLeader(t.name, 0)
	return leader < 0 && err == nil
}

// create asks the brokers to create a topic, unless they have just been asked.
func (p *Producer) create(ctx context.Context, t *usedTopic) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if time.Since(t.asked) < creationInterval {
		return
	}

	refusal := p.lookUp(ctx, t, &kmsg.MetadataRequest{AllowAutoTopicCreation: true})
	if refusal != nil && refusal.Retriable {
		refusal = nil
	}
	t.refusal.Store(refusal)
	t.asked = time.Now()
}

// lookUp sends req for a topic, and returns the topic's error. It returns nil if there is no
// answer, because the client reports unreachable brokers itself.
func (p *Producer) lookUp(ctx context.Context, t *usedTopic, req *kmsg.MetadataRequest) *kerr.Error {
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	req.Topics = []kmsg.MetadataRequestTopic{{Topic: &t.name}}
	if resp, err := req.RequestWith(ctx, p.Client); err == nil && len(resp.Topics) == 1 {
		return kerr.TypedErrorForCode(resp.Topics[0].ErrorCode)
	}
	return nil
}

// watch runs steps 2 and 3.
func (p *Producer) watch() {
	refresh, _ := p.OptValue(kgo.MetadataMinAge).(time.Duration)
	sweeps := time.NewTicker(refreshesPerSweep * refresh)
	defer sweeps.Stop()

	for p.Context().Err() == nil {
		select {
		case <-p.Context().Done():
		case <-sweeps.C:
			p.forEachTopic(p.forgetIfDeleted)
		case <-p.busy:
			select {
			case <-p.Context().Done():
			case <-time.After(creationInterval):
				p.forEachTopic(p.createIfAwaited)
			}
		}
	}
}

func (p *Producer) forEachTopic(visit func(*usedTopic)) {
	for _, found := range p.topics.Range {
		t, _ := found.(*usedTopic)
		visit(t)
	}
}

func (p *Producer) createIfAwaited(t *usedTopic) {
	if t.waiting.Load() == 0 {
		return
	}
	p.markBusy()
	if p.isMissing(t) {
		p.create(p.Context(), t)
	}
}

// forgetIfDeleted must not forget a topic that exists: the client would begin its sequence numbers
// again, and the broker could take new records for duplicates. So two sweeps and a fresh answer
// must agree. A transactional client forgets nothing, because its commit depends on its topics.
func (p *Producer) forgetIfDeleted(t *usedTopic) {
	wasMissing := t.wasMissing
	t.wasMissing = p.isMissing(t)
	isTransactional, _ := p.OptValues(kgo.TransactionalID)[1].(bool)
	if !wasMissing || !t.wasMissing || isTransactional {
		return
	}

	answer := p.lookUp(p.Context(), t, &kmsg.MetadataRequest{})
	if answer != kerr.UnknownTopicOrPartition || !t.waiting.CompareAndSwap(0, math.MinInt64) {
		return
	}

	p.purging.Lock()
	defer p.purging.Unlock()
	p.PurgeTopicsFromProducing(t.name)
	p.topics.Delete(t.name)
	close(t.forgotten)
}

// Mark is a moment in the life of a Producer.
type Mark int64

// Mark returns the present moment, for a later call of Forget.
func (p *Producer) Mark() Mark { return Mark(p.marks.Load()) }

// Forget lets the client write to the successor of a deleted topic. The caller takes the mark before
// the request from which it learns of the deletion.
//
// Many callers may learn of one deletion, but only the first makes the client forget the topic. A
// second time, the client would repeat its sequence numbers in the new topic, and the broker would
// acknowledge the next records as duplicates without storing them.
func (p *Producer) Forget(topic string, before Mark) {
	p.purging.Lock()
	defer p.purging.Unlock()

	found, _ := p.topics.Load(topic)
	if t, isUsed := found.(*usedTopic); isUsed && Mark(t.begun.Load()) <= before {
		p.PurgeTopicsFromClient(topic)
		t.begun.Store(p.marks.Add(1))
	}
}
