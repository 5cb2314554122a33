// SPDX-License-Identifier: Apache-2.0

package streams

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/broker/coord/group/record"
)

// topology is that of a group, with its subtopologies in the order of their ids.
type topology struct {
	record.StreamsTopology
	readers  map[string]*record.Subtopology // by source topic
	required []string                       // sources and changelogs, sorted

	// The last layout, and the metadata for which it is known to be right.
	layout  *layout
	version int64
}

func newTopology(v *record.StreamsTopology) *topology {
	t := &topology{StreamsTopology: *v, readers: map[string]*record.Subtopology{}}
	byID := func(a, b record.Subtopology) int { return cmp.Compare(a.SubtopologyID, b.SubtopologyID) }
	t.Subtopologies = slices.SortedFunc(slices.Values(v.Subtopologies), byID)
	for i := range t.Subtopologies {
		s := &t.Subtopologies[i]
		for _, topic := range sources(s) {
			t.readers[topic] = s
			t.required = append(t.required, topic)
		}
		t.required = append(t.required, names(s.StateChangelogTopics)...)
	}
	slices.Sort(t.required)
	t.required = slices.Compact(t.required)
	return t
}

func topologyOf(req *kmsg.StreamsGroupHeartbeatRequest) *topology {
	return newTopology(&record.StreamsTopology{Epoch: req.Topology.Epoch, Subtopologies: req.Topology.Subtopologies})
}

// sources are the topics that a subtopology reads.
func sources(s *record.Subtopology) []string {
	return append(names(s.RepartitionSourceTopics), s.SourceTopics...)
}

func names(topics []kmsg.TopicInfo) []string {
	all := make([]string, len(topics))
	for i := range topics {
		all[i] = topics[i].Topic
	}
	return all
}

// check returns why no topics could ever fit the topology, or "".
//
// Differs from Kafka, which finds these faults only once the source topics exist, and answers some of
// them with UNKNOWN_SERVER_ERROR.
func (t *topology) check() string {
	for i := range t.Subtopologies {
		s := &t.Subtopologies[i]
		switch {
		case i > 0 && t.Subtopologies[i-1].SubtopologyID == s.SubtopologyID:
			return fmt.Sprintf("There are two subtopologies with the id %s.", s.SubtopologyID)
		case len(sources(s)) == 0:
			return "No source topics found for subtopology " + s.SubtopologyID
		}
		for _, g := range s.CopartitionGroups {
			if !within(g.SourceTopics, len(s.SourceTopics)) || !within(g.RepartitionSourceTopics, len(s.RepartitionSourceTopics)) {
				return fmt.Sprintf("A copartition group of subtopology %s refers to a source that it does not have.", s.SubtopologyID)
			}
		}
	}
	counts := t.repartitionCounts(func(string) int32 { return 1 })
	for i := range t.Subtopologies {
		for _, r := range t.Subtopologies[i].RepartitionSourceTopics {
			if counts[r.Topic] <= 0 {
				return fmt.Sprintf("Repartition topic %s has no valid number of partitions, and none follows from a source topic.", r.Topic)
			}
		}
	}
	return ""
}

func within(indexes []int16, n int) bool {
	return !slices.ContainsFunc(indexes, func(i int16) bool { return i < 0 || int(i) >= n })
}

// fixedCounts returns the numbers of partitions that the application has chosen for repartition topics.
func (t *topology) fixedCounts() map[string]int32 {
	fixed := map[string]int32{}
	for i := range t.Subtopologies {
		for _, r := range t.Subtopologies[i].RepartitionSourceTopics {
			if r.NumPartitions != 0 {
				fixed[r.Topic] = r.NumPartitions
			}
		}
	}
	return fixed
}

// repartitionCounts gives each repartition topic without a fixed number as many partitions as the largest source
// of the subtopology that writes to it. Only those sources count whose numbers are known when it has its turn.
// Source: RepartitionTopics.java.
//
// Differs from Kafka, whose turns follow a hash table. That has the order of the numeric ids only up to eleven subtopologies.
func (t *topology) repartitionCounts(partitions func(topic string) int32) map[string]int32 {
	fixed := t.fixedCounts()
	counts := maps.Clone(fixed)
	most := make([]int32, len(t.Subtopologies)) // partitions of a source so far
	readers := map[string][]int{}
	var waiting []int
	for i := range t.Subtopologies {
		for _, topic := range t.Subtopologies[i].SourceTopics {
			most[i] = max(most[i], partitions(topic))
		}
		for _, r := range t.Subtopologies[i].RepartitionSourceTopics {
			most[i] = max(most[i], fixed[r.Topic])
			readers[r.Topic] = append(readers[r.Topic], i)
		}
		waiting = append(waiting, i)
	}

	slices.SortStableFunc(waiting, func(i, k int) int {
		return len(t.Subtopologies[i].SubtopologyID) - len(t.Subtopologies[k].SubtopologyID)
	})

	for before := 0; len(waiting) != before; {
		before = len(waiting)
		left := waiting[:0]
		for _, i := range waiting {
			if most[i] <= 0 {
				left = append(left, i)
				continue
			}

			for _, sink := range t.Subtopologies[i].RepartitionSinkTopics {
				if counts[sink] != 0 {
					continue
				}
				counts[sink] = most[i]
				for _, k := range readers[sink] {
					most[k] = max(most[k], most[i])
				}
			}
		}
		waiting = left
	}
	return counts
}
