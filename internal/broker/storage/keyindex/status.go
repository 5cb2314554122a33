// SPDX-License-Identifier: Apache-2.0

package keyindex

import (
	"cmp"
	"slices"
)

// State says how usable an index is.
type State int8

const (
	// Off means that the log has no index.
	Off State = iota
	// Ready means that all records are indexed, except perhaps the newest.
	Ready
	// Building means that records are unindexed, and that the indexer is working on them.
	Building
	// Blocked means that records are unindexed, and that the last attempt has failed. It is repeated.
	Blocked
)

func (s State) String() string { return [...]string{"off", "ready", "building", "blocked"}[s] }

// Status is what metrics and tools show of an index.
type Status struct {
	State State
	// Unindexed is the number of committed offsets that the index lacks.
	Unindexed int64
	Runs      int
	Entries   int64
	// MemoryBytes is the size of the table.
	DiskBytes, MemoryBytes int64
	// Dropped counts the runs that were found damaged since the log was opened.
	Dropped int64
	// HasUnknown tells that entries stand for lost or undecodable records. A run that begins below the log start counts as a whole.
	HasUnknown bool
	// Err is the error of work that is waiting for another attempt. An index whose merges fail is still Ready.
	Err error
}

// Incomplete tells whether the log should have an index, and that index lacks more than the newest records.
func (s Status) Incomplete() bool { return s.State == Building || s.State == Blocked }

// ordinaryLagRuns is the lag behind the log, in runs, up to which an index is Ready. A burst of appends causes that much.
const ordinaryLagRuns = 32

// Status never waits for a disk.
func (x *Index) Status() Status {
	x.mu.Lock()
	defer x.mu.Unlock()
	indexer := x.indexer.Load()
	if indexer == nil {
		return Status{}
	}

	s := Status{
		State: Ready, Runs: len(x.pieces), Entries: int64(x.table.len()), MemoryBytes: x.table.memoryBytes(),
		Dropped: x.dropped.Load(), Err: cmp.Or(x.problems[:]...),
	}
	for _, p := range x.pieces {
		s.Entries += p.run.Entries
		s.DiskBytes += p.run.size
	}

	b := x.source.Bounds()
	s.HasUnknown = x.table.mayHaveAnyKey && slices.Contains(x.table.hashes[x.table.countBelow(b.Start):], anyKey)
	for _, p := range x.pieces {
		s.HasUnknown = s.HasUnknown || (p.run.AnyKeys > 0 && p.Next > b.Start)
	}

	spans := uncovered(x.pieces, Span{b.Start, b.Committed}, b)
	if !x.table.isOutdated(b) {
		spans = without(spans, x.table.Span)
	}
	for _, span := range spans {
		s.Unindexed += span.length()
		isFollowed := x.hasTable && span.First >= x.table.Next && x.problems[followLane] == nil
		if !isFollowed || span.length() > int64(ordinaryLagRuns*indexer.tuning.RunEntries) {
			s.State = Building
		}
	}
	if s.State == Building && cmp.Or(x.problems[:smallMergeLane]...) != nil {
		s.State = Blocked
	}
	return s
}
