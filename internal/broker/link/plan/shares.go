// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"fmt"
	"slices"

	"gregor/internal/broker/meta"
	"gregor/internal/diagnose"
)

// ShareStarts are start offsets by share group and partition.
type ShareStarts map[string]map[TopicPartition]int64

// Note records the offsets that a share group was given.
func (s ShareStarts) Note(c *GroupCopy) {
	if s[c.ID] == nil {
		s[c.ID] = map[TopicPartition]int64{}
	}
	for _, o := range c.Offsets {
		s[c.ID][TopicPartition{o.Topic, o.Partition}] = o.Offset
	}
}

func endOf(ends []Offset, partition int32) (offset int64, known bool) {
	if int(partition) >= len(ends) || ends[partition].Err != nil {
		return 0, false
	}
	return ends[partition].Offset, true
}

// shareStart returns where a share group continues in a partition, and notes in c if it would repeat records. A source tells
// how many records after the start offset are finished, but not which. So they can be skipped only if all are.
func (s *Snapshot) shareStart(c *GroupCopy, o GroupOffset, mirror *meta.Import) int64 {
	partition, start := TopicPartition{o.Topic, o.Partition}, o.Offset
	lag, lagKnown := c.Source.Lags[partition]
	if before, known := endOf(s.EndsBefore[mirror.Topic], o.Partition); known && lagKnown && lag == 0 {
		start = max(start, before)
	}

	end, endKnown := endOf(s.Ends[mirror.Topic], o.Partition)
	given, wasGiven := s.ShareStarts[c.ID][partition]
	var repeats string
	switch {
	case !endKnown || (!lagKnown && start < end):
		repeats = fmt.Sprintf("The source does not tell which records from offset %d of %s-%d on it has finished.", start, o.Topic, o.Partition)
	case end-start > lag:
		repeats = fmt.Sprintf("It has finished up to %s after its start offset %d of %s-%d.",
			diagnose.Count(end-start-lag, "record"), start, o.Topic, o.Partition)
	case mirror.Copies():
		return start
	case !wasGiven:
		repeats = "Whether it has worked in the source since the promotion of " + o.Topic + " is unknown."
	case given < min(start, end):
		repeats = "It has worked in the source since the promotion of " + o.Topic + "."
	default:
		return start
	}

	if c.Repeats == nil {
		c.Repeats = map[string]string{}
	}
	c.Repeats[o.Topic] = repeats + " Such records are delivered again here."
	return start
}

// ShareObstacle returns why a share group would get finished records again after the promotion of a topic, or "".
func ShareObstacle(copies []GroupCopy, topic string) string {
	for i := range copies {
		switch c := &copies[i]; {
		case !c.Share || !slices.Contains(c.Mirrors, topic):
		case c.Members:
			return "Share group " + c.ID + " has members in the source, whose further work would be repeated here. Stop them, or add --redeliver."
		case c.Repeats[topic] != "":
			return "Share group " + c.ID + ": " + c.Repeats[topic] + " Let it finish all records in the source, or add --redeliver."
		}
	}
	return ""
}
