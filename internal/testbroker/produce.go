// SPDX-License-Identifier: Apache-2.0

package testbroker

import (
	"context"
	"errors"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/client/topics"
)

// ByKey is the partition of a record that goes to the hash of its key, as with Java's client, or to partition 0 without a key.
const ByKey = -1

// Bounds of franz-go for the size of a batch.
const (
	minBatchBytes = 512
	maxBatchBytes = 96 << 20
)

// Produce writes records to a topic in their order, and sets their partitions and offsets. The broker creates a missing topic.
func (c *Cluster) Produce(ctx context.Context, topic string, records []*kgo.Record) error {
	began := time.Now()
	view, err := c.viewTopic(topic)
	if err != nil {
		err = c.until(ctx, "topic "+topic, func(ctx context.Context, cl *helperClient) (err error) {
			if err := cl.ensureTopic(ctx, topic); err != nil {
				return err
			}
			view, err = c.viewTopic(topic)
			return err
		})
	}
	if err != nil {
		return err
	}
	if err := address(records, topic, view.partitions); err != nil {
		return err
	}

	p, err := c.takeProducer(topic, view)
	if err != nil {
		return err
	}
	if err = topics.Produce(ctx, p.Client, records); err == nil {
		c.idle.put(p)
		return nil
	}

	p.Close() // Otherwise it would go on trying to write the records.
	if ctx.Err() != nil {
		return c.timeout("the acknowledgement of records for "+topic, began, errors.New("they may or may not have been written"))
	}
	return refused("write to topic "+topic, err)
}

// producer is the client of one call of Produce at a time. Making a client costs many times as much as writing a record.
type producer struct {
	*helperClient
	batchBytes int
	topics     map[string]topicView // as they were when it wrote to them
}

// takeProducer returns the idle producer if all that it has learned about the nodes and the topic is still true, or else a new one.
func (c *Cluster) takeProducer(topic string, view topicView) (*producer, error) {
	if p := c.idle.take(); p != nil {
		earlier, hasWritten := p.topics[topic]
		isTopicSame := !hasWritten || earlier == view
		if isTopicSame && p.batchBytes == view.batchBytes && slices.Equal(p.seeds, c.seeds()) {
			p.topics[topic] = view
			return p, nil
		}
		p.Close()
	}

	cl, err := c.newClient(kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerLinger(0), kgo.UnknownTopicRetries(-1),
		kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.MaxBufferedRecords(math.MaxInt32),
		kgo.ProducerBatchMaxBytes(int32(min(max(view.batchBytes, minBatchBytes), maxBatchBytes))))
	return &producer{cl, view.batchBytes, map[string]topicView{topic: view}}, err
}

// idleProducer keeps one producer between calls. It is safe for concurrent use.
type idleProducer struct {
	mu       sync.Mutex // a leaf that guards the rest
	producer *producer
	isClosed bool
}

// take returns the producer, or nil.
func (i *idleProducer) take() (p *producer) {
	i.mu.Lock()
	defer i.mu.Unlock()
	p, i.producer = i.producer, nil
	return p
}

// put keeps a producer, or closes it.
func (i *idleProducer) put(p *producer) {
	i.mu.Lock()
	isKept := i.producer == nil && !i.isClosed
	if isKept {
		i.producer = p
	}
	i.mu.Unlock()
	if !isKept {
		p.Close()
	}
}

func (i *idleProducer) close() {
	i.mu.Lock()
	i.isClosed = true
	i.mu.Unlock()
	if p := i.take(); p != nil {
		p.Close()
	}
}

// byKey is shared, because it takes long to make, and keeps no state for records with keys.
var byKey = sync.OnceValue(func() kgo.TopicPartitioner { return kgo.StickyKeyPartitioner(nil).ForTopic("") })

// address sets the topic and the partition of each record.
func address(records []*kgo.Record, topic string, partitions int) error {
	for _, r := range records {
		r.Topic = topic
		switch {
		case r.Partition == ByKey && r.Key == nil:
			r.Partition = 0
		case r.Partition == ByKey:
			r.Partition = int32(byKey().Partition(r, partitions))
		case r.Partition < 0 || int(r.Partition) >= partitions:
			return noSuchPartition(topic, r.Partition, partitions)
		}
	}
	return nil
}
