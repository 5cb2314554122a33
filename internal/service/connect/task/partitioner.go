// SPDX-License-Identifier: Apache-2.0

package task

import (
	"math/rand/v2"

	"github.com/twmb/franz-go/pkg/kgo"
)

const (
	stickyBytes    = 64 << 10 // of records without a key go to one partition in a row (KIP-794)
	minRecordBytes = 7
)

// partitioner chooses partitions as Java's producer does. One goroutine owns it.
type partitioner struct {
	producer *producer
	byKey    kgo.TopicPartitioner
	turns    map[string]*turn

	// Set by use.
	topic *target
	turn  *turn
}

// turn is where a topic's records without a key go.
type turn struct{ index, bytes int }

func newPartitioner(p *producer) *partitioner {
	return &partitioner{producer: p, byKey: kgo.StickyKeyPartitioner(nil).ForTopic(""), turns: map[string]*turn{}}
}

// use selects the topic of the next records.
func (p *partitioner) use(name string) *target {
	p.topic = p.producer.known(name)
	p.turn = p.turns[name]
	if p.turn == nil || p.turn.index >= len(p.topic.available) {
		p.turn = &turn{index: rand.IntN(len(p.topic.available))}
		p.turns[p.topic.name] = p.turn
	}
	return p.topic
}

func (p *partitioner) choose(r *kgo.Record) int32 {
	switch {
	case r.Partition >= 0 || p.topic.partitions == 1:
		return max(r.Partition, 0)
	case r.Key != nil:
		return int32(p.byKey.Partition(r, int(p.topic.partitions)))
	case p.turn.bytes >= stickyBytes:
		*p.turn = turn{index: (p.turn.index + 1) % len(p.topic.available)}
	}
	p.turn.bytes += minRecordBytes + len(r.Value)
	return p.topic.available[p.turn.index]
}
