// SPDX-License-Identifier: Apache-2.0

package cdc

import (
	"reflect"
	"slices"
	"sync"
	"sync/atomic"

	"gregor/connect"
	"gregor/connect/sql/internal/cdc/event"
	"gregor/connect/sql/internal/cdc/offset"
	"gregor/internal/service/connect/kafkaclient"
)

// This file keeps an exact copy from losing a record unnoticed. A topic that lacks a skipped record
// gets a mark among the connector's offsets. No snapshot repeats a skipped delete, so the mark stays
// until the table is taken off the connector's lists.

// skippedMember is the member of a mark's source partition that names the topic.
const skippedMember = "gregor.skipped"

var (
	_ kafkaclient.SkipRecorder  = (*task)(nil)
	_ kafkaclient.Shrinker      = (*task)(nil)
	_ kafkaclient.OffsetAmender = connector{}
)

// skippedTopics has the topics with a mark. It is safe for concurrent use.
type skippedTopics struct {
	prefix string
	topics sync.Map
	count  atomic.Int64
}

// newSkippedTopics takes the stored positions of the connector.
func newSkippedTopics(prefix string, positions []connect.Position) *skippedTopics {
	s := &skippedTopics{prefix: prefix}
	for _, p := range positions {
		topic, isMark := p.Partition[skippedMember].(string)
		if isMark && p.Partition["server"] == prefix && p.Offset != nil && givenUpID(p) == "" {
			s.add(topic)
		}
	}
	return s
}

func (s *skippedTopics) isEmpty() bool { return s.count.Load() == 0 }

func (s *skippedTopics) has(topic string) bool {
	if s.isEmpty() {
		return false
	}
	_, isMarked := s.topics.Load(topic)
	return isMarked
}

// add returns the position that stores the mark of a topic.
func (s *skippedTopics) add(topic string) *connect.Position {
	if _, wasMarked := s.topics.LoadOrStore(topic, true); !wasMarked {
		s.count.Add(1)
	}
	return &connect.Position{Partition: skippedPartition(s.prefix, topic), Offset: map[string]any{"skipped": true}}
}

// remove returns the records that delete the marks of some topics.
func (s *skippedTopics) remove(isObsolete func(topic string) bool) (records []connect.Record) {
	for key := range s.topics.Range {
		if topic, _ := key.(string); isObsolete(topic) {
			s.topics.Delete(topic)
			s.count.Add(-1)
			records = append(records, connect.Record{Position: &connect.Position{Partition: skippedPartition(s.prefix, topic)}})
		}
	}
	return records
}

func skippedPartition(prefix, topic string) map[string]any {
	return map[string]any{"server": prefix, skippedMember: topic}
}

// Skipped implements kafkaclient.SkipRecorder.
func (t *task) Skipped(topic string) *connect.Position {
	if !t.options.ExactCopy {
		return nil
	}
	return t.skipped.add(topic)
}

// LogPartition implements kafkaclient.SkipRecorder.
func (t *task) LogPartition() map[string]any { return t.partition }

// Shrink implements kafkaclient.Shrinker. An update has the row twice, so it can be too large for a
// topic that has accepted the row from a snapshot. A copy needs only the new row.
func (t *task) Shrink(r connect.Record) (connect.Record, bool) {
	if !t.options.ExactCopy {
		return r, false
	}
	smaller, isSmaller := event.WithoutOldRow(r)
	if isSmaller {
		t.count("updates_without_old_row", 1)
	}
	return smaller, isSmaller
}

// Reject implements event.Output.
func (c *capture) Reject(r connect.Record, cause error) error {
	if t := c.topics[r.Topic]; c.GivesUpTables && !c.maySkip && !t.hasSignals {
		return c.giveUpTable(t, connect.Permanent(cause))
	}

	if c.skipBadRows {
		c.task.Count("skipped_rows", 1)
		c.warn("rows are skipped: "+cause.Error(), r.Topic)
	} else if err := c.task.Reject(r, cause); err != nil {
		return err
	}

	if c.ExactCopy && !c.skipped.has(r.Topic) {
		c.unstored = append(c.unstored, connect.Record{Position: c.skipped.add(r.Topic)})
	}
	return nil
}

// AmendOffsets implements kafkaclient.OffsetAmender. If a user replaces the position in the log, the
// next run may pass over changes, and could not tell that position from one of its own.
func (connector) AmendOffsets(c connect.Config, stored, requested []connect.Position) (notes []connect.Position) {
	prefix := c.String("topic.prefix")
	offsetIn := func(positions []connect.Position, partition map[string]any) map[string]any {
		for _, p := range slices.Backward(positions) {
			if reflect.DeepEqual(p.Partition, partition) {
				return p.Offset
			}
		}
		return nil
	}
	before, after := offsetIn(stored, offset.Partition(prefix)), offsetIn(requested, offset.Partition(prefix))
	if after == nil || reflect.DeepEqual(before, after) {
		return nil
	}

	all := slices.Concat(stored, requested)
	for _, p := range stored {
		if p.Partition[tableMember] == nil || p.Partition["server"] != prefix {
			continue
		}
		p.Offset = offsetIn(all, p.Partition)
		if d, err := parseDefinition(p); err == nil && d.Columns != nil {
			d.MayHaveSkipped = true
			notes = append(notes, connect.Position{Partition: p.Partition, Offset: map[string]any{definitionMember: d.encode()}})
		}
	}
	return notes
}
