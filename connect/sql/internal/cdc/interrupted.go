// SPDX-License-Identifier: Apache-2.0

package cdc

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"gregor/connect"
	"gregor/connect/sql/internal/cdc/offset"
)

// This file remembers the topics with records for which the exact copy cannot vouch. That happens if a
// table is taken off the connector's lists, or if an exact copy begins on a topic that has records, as
// after a reset of the offsets. Deletes may then be missing, even if the slot is the same, because a
// reset also erases the marks of skipped records. A snapshot repeats no delete.
//
// A mark has the id of its topic, so it stops applying when the topic is deleted. If a transform may
// send the records to another topic, the mark has no id, and applies while the table's own topic has none.

// The members of a mark's source partition and of its offset.
const (
	interruptedMember = "gregor.interrupted"
	topicIDMember     = "topic_id"
)

// exactMember is the member of the source partition whose offset says that an exact copy has begun.
// The definitions alone do not show that, because a user may remove all of them to end a doubt.
const exactMember = "gregor.exact"

func (o *options) exactPartition() map[string]any {
	return map[string]any{"server": o.Prefix, exactMember: true}
}

// beginsCopy reports whether the stored offsets have no evidence of what an exact copy has sent.
func (c *capture) beginsCopy(stored *offset.Offset) bool {
	hasColumns := func(d definition) bool { return d.Columns != nil }
	hasBegun := c.wasExact || slices.ContainsFunc(slices.Collect(maps.Values(c.known)), hasColumns)
	return c.watch != nil && (stored == nil || !hasBegun)
}

// noteExactness stores whether the connector makes an exact copy, with the next offset.
func (c *capture) noteExactness() {
	if c.wasExact == c.ExactCopy {
		return
	}
	p := &connect.Position{Partition: c.exactPartition()}
	if c.ExactCopy {
		p.Offset = map[string]any{"begun": true}
	}
	c.unstored = append(c.unstored, connect.Record{Position: p})
}

// interruptedTopics takes the stored positions of the connector, and returns the marked ids by topic.
func interruptedTopics(prefix string, positions []connect.Position) map[string]string {
	ids := map[string]string{}
	for _, p := range positions {
		if topic, isMark := p.Partition[interruptedMember].(string); isMark && p.Partition["server"] == prefix && p.Offset != nil {
			ids[topic], _ = p.Offset[topicIDMember].(string)
		}
	}
	return ids
}

// markInterrupted returns the position that stores the mark of a topic.
func (c *capture) markInterrupted(topic, topicID string) connect.Record {
	c.interrupted[topic] = topicID
	return connect.Record{Position: &connect.Position{
		Partition: map[string]any{"server": c.Prefix, interruptedMember: topic}, Offset: map[string]any{topicIDMember: topicID},
	}}
}

// markUsedTopics marks the topics that have had records before an exact copy begins. It includes the
// tables that are not on the connector's lists, because they may be added later.
func (c *capture) markUsedTopics(s start) (records []connect.Record, _ error) {
	tables, err := c.listTables(c.ctx, c.session)
	if err != nil {
		return nil, err
	}
	topics := make([]string, len(tables))
	for i, t := range tables {
		topics[i] = c.Topic(t.Schema, t.Name)
	}

	ctx, cancel := context.WithTimeout(c.ctx, topicLookupTimeout)
	defer cancel()
	ids, err := c.watch.UsedDestinationIDs(ctx, topics)
	if err != nil {
		return nil, fmt.Errorf("find out whether the topics have earlier records: %w", err)
	}

	for i, t := range tables {
		topicID := ids[topics[i]]
		mayHaveRouted := c.mayRoute && !s.newSlot && isSent(t)
		if topicID == "" && !mayHaveRouted {
			continue
		}
		records = append(records, c.markInterrupted(topics[i], topicID))
		if d, isKnown := c.known[t.id()]; isKnown && d.Columns != nil { // The mark must apply before the first review.
			d.TopicID = topicID
			records = append(records, c.remember(t.id(), d))
		}
	}
	return records, nil
}
