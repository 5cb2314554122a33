// SPDX-License-Identifier: Apache-2.0

package search

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"gregor/connect"
)

const (
	// quietTime without a record is taken for the end of a partition. It spans several heartbeats, so that a task which
	// conflicts with its successor learns that it has lost the partition.
	quietTime = 15 * time.Second
	// longestDoubt bounds the delay of a record in a busy partition.
	longestDoubt = time.Minute
)

// conflicts keeps the actions whose documents have a higher version than their offset.
//
// In a replay, that version is the offset of a later record for the document, and the action is void once that record arrives.
// Otherwise the version comes from updates in the server or from another partition, and the action has to be written.
// Writing it too early loses nothing, because it keeps the document's version, which the later record can still replace.
type conflicts struct {
	open    map[conflictKey]*conflict
	reached map[connect.TopicPartition]progress
	bytes   int
}

type conflictKey struct {
	origin    connect.TopicPartition
	index, id string
}

type conflict struct {
	action
	version int64 // of the document
	since   time.Time
	raises  int // how often the version has risen again before the action was written
}

// progress is the last record of a partition.
type progress struct {
	offset int64
	at     time.Time
}

func newConflicts() conflicts {
	return conflicts{open: map[conflictKey]*conflict{}, reached: map[connect.TopicPartition]progress{}}
}

func keyOf(a action) conflictKey { return conflictKey{a.record.Origin, a.index, a.id} }

// size allows for the record in its raw and its converted form.
func (c *conflict) size() int { return 3*len(c.lines) + 512 }

// add replaces an earlier action for the same document.
func (cs *conflicts) add(a action, version int64, now time.Time) {
	a.record = new(*a.record) // The slice of a Write must not be kept.
	c := &conflict{action: a, version: version, since: now}
	if earlier := cs.open[keyOf(a)]; earlier != nil {
		c.raises = earlier.raises
		if a.overrides {
			c.raises++
		} else {
			c.since = earlier.since
		}
	}

	cs.remove(a)
	cs.open[keyOf(a)] = c
	cs.bytes += c.size()
}

// remove forgets the action that waits for the document of a.
func (cs *conflicts) remove(a action) {
	if c := cs.open[keyOf(a)]; c != nil {
		cs.bytes -= c.size()
		delete(cs.open, keyOf(a))
	}
}

func (cs *conflicts) advance(records []connect.Record, now time.Time) {
	for i := range records {
		if r := &records[i]; i+1 == len(records) || records[i+1].Origin != r.Origin {
			cs.reached[r.Origin] = progress{r.Offset, now}
		}
	}
}

// due returns the conflicts that are no replay or can wait no longer, oldest record first.
func (cs *conflicts) due(now time.Time, maxBytes int) (list []*conflict) {
	for key, c := range cs.open {
		last := cs.reached[key.origin]
		waited := now.Sub(c.since)
		isQuiet := min(waited, now.Sub(last.at)) >= quietTime
		isContended := c.raises > 1 // Each further wait would only outdate the version again.
		if last.offset >= c.version || isQuiet || isContended || waited >= longestDoubt || cs.bytes > maxBytes {
			list = append(list, c)
		}
	}

	slices.SortFunc(list, func(a, b *conflict) int {
		return cmp.Or(a.record.Time.Compare(b.record.Time), cmp.Compare(a.record.Offset, b.record.Offset))
	})
	return list
}

// holdBack lowers durable offsets to the first record that waits.
func (cs *conflicts) holdBack(durable map[connect.TopicPartition]int64) map[connect.TopicPartition]int64 {
	held := map[connect.TopicPartition]int64{}
	maps.Copy(held, durable)
	for key, c := range cs.open {
		if offset, ok := held[key.origin]; ok {
			held[key.origin] = min(offset, c.record.Offset)
		}
	}
	return held
}

func (cs *conflicts) revoke(partitions []connect.TopicPartition) {
	for key, c := range cs.open {
		if slices.Contains(partitions, key.origin) {
			cs.remove(c.action)
		}
	}
	for _, p := range partitions {
		delete(cs.reached, p)
	}
}
