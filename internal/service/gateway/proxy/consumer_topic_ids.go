// SPDX-License-Identifier: Apache-2.0

package proxy

import (
	"cmp"
	"context"
	"maps"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// A topic that is deleted and created again reuses its offsets. This file keeps a consumer from applying
// its positions in the old topic to the new one, which would skip records.

// noteTopicIDs looks up the topics of starts. Positions in a replaced topic are dropped, also from starts.
func (c *consumer) noteTopicIDs(ctx context.Context, cl *kgo.Client, starts offsets) error {
	if len(starts) == 0 {
		return nil
	}
	req := kmsg.NewPtrMetadataRequest()
	for topic := range byTopic(starts, kgo.NewOffset().At) {
		req.Topics = append(req.Topics, kmsg.MetadataRequestTopic{Topic: &topic})
	}
	resp, err := req.RequestWith(ctx, cl)
	if err != nil {
		return err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, t := range resp.Topics {
		if t.ErrorCode != 0 || t.Topic == nil {
			return cmp.Or[error](kerr.ErrorForCode(t.ErrorCode), kerr.UnknownTopicOrPartition)
		}
		if old, known := c.topicIDs[*t.Topic]; known && old != t.TopicID {
			c.dropPositions(*t.Topic, starts)
		}
		c.topicIDs[*t.Topic] = t.TopicID
	}
	return nil
}

func (c *consumer) dropPositions(topic string, starts offsets) {
	maps.DeleteFunc(c.revoked, func(p partition, _ int64) bool { return p.Topic == topic })
	for p := range c.positions {
		if p.Topic != topic {
			continue
		}
		c.positions[p] = -1
		if _, wanted := starts[p]; wanted {
			starts[p] = -1
		}
	}
}

// assignedTopicID returns the id for a commit, by which the broker refuses outdated positions (OffsetCommit v10).
// It is zero for a topic that is not assigned.
func (c *consumer) assignedTopicID(topic string) (id [16]byte) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for p := range c.positions {
		if p.Topic == topic {
			return c.topicIDs[topic]
		}
	}
	return id
}

// reconnect replaces the client, which never reads a topic under a new id.
func (c *consumer) reconnect(ctx context.Context) error {
	if c.subscribed() {
		return c.subscribe(c.topics, c.pattern)
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), commitTimeout)
	defer cancel()
	starts := c.currentPositions()
	if err := c.resolve(ctx, c.client, starts); err != nil {
		return err
	}
	c.disconnect()
	return c.assign(starts)
}
