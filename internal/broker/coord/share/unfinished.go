// SPDX-License-Identifier: Apache-2.0

package share

import (
	"iter"
	"maps"
)

// The delivery states of finished records.
const (
	acknowledged = 2
	archived     = 4
)

// SharePartitions returns the keys of all states.
func (s *Shard) SharePartitions() iter.Seq[Key] { return maps.Keys(s.entries) }

// UnfinishedBelow counts the offsets below end that the group has not finished. It is 0 for a group that has not chosen its start.
func (s *Shard) UnfinishedBelow(k Key, end int64) int64 {
	e := s.entries[k]
	if e == nil || e.Start < 0 || e.Start >= end {
		return 0
	}

	unfinished := end - e.Start
	for _, b := range e.Batches {
		if b.State == acknowledged || b.State == archived {
			unfinished -= max(min(b.Last+1, end)-max(b.First, e.Start), 0)
		}
	}
	// A group that has finished everything can stand before the marker of the last transaction. A job that is known to the state,
	// or that later jobs have passed, is no marker.
	if unfinished == 1 && len(e.Batches) == 0 {
		return 0
	}
	return unfinished
}
