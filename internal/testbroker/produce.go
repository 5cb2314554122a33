// SPDX-License-Identifier: Apache-2.0

package testbroker

import (
	"context"
	"net"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kgo"
)

// ByKey is the partition of a record that goes to the hash of its key, as with Java's client, or to partition 0 without a key.
const ByKey = -1

// Produce writes records to a topic in their order, and sets their partitions and offsets. The broker creates a missing topic.
func (c *Cluster) Produce(ctx context.Context, topic string, records []*kgo.Record) error {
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

	p := c.takeProducer()
	if err := p.writeAll(ctx, topic, view, records); err != nil {
		p.Close() // It does not know whether its last batch was written.
		return err
	}
	c.idle.put(p)
	return nil
}

// takeProducer returns the idle producer, or a new one. A node that has ended may have lost the idle producer's last batches.
func (c *Cluster) takeProducer() *producer {
	seeds := c.seeds()
	if p := c.idle.take(); p != nil {
		if slices.Equal(p.seeds, seeds) {
			return p
		}
		p.Close()
	}
	return &producer{cluster: c, seeds: seeds, id: noProducerID, sequences: map[partitionID]int32{}, conns: map[seed]net.Conn{}}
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
