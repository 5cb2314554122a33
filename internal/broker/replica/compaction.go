// SPDX-License-Identifier: Apache-2.0

package replica

import (
	"sync"

	"gregor/internal/broker/replica/partition"
	"gregor/internal/broker/storage"
)

// Each replica compacts its own log. One that has a value and never gets its tombstone would serve the value for ever, and
// one that misses an abort marker would serve aborted records. Two rules prevent that:
//
//  1. A tombstone or marker is removed only when every assigned replica, live or not, has compacted its log beyond it. Then
//     none has the records that it cancels, so neither an election, a new replica nor a repair can bring them back.
//  2. A follower whose log ends below what the leader may have removed copies the log anew. The first rule does not cover a
//     replica that was not assigned for a while, is on an older copy of its disk, or has been away since an earlier release.
//
// The offsets travel with fetches and cause none: they are needed by the next cleaning, which only follows appends. None is
// stored. A replica that has not reported, or whose release does not, counts as not compacted at all.
//
// Differs from Kafka, which removes both after delete.retention.ms whatever the other replicas have.

// Compaction is what a leader tells its followers about a compacted partition.
type Compaction struct {
	// CleanedByAll is the offset up to which all replicas have compacted their logs.
	CleanedByAll int64
	// RemovedBelow is the offset below which the leader's log may lack tombstones and markers.
	RemovedBelow int64
}

type compactionState struct {
	mu sync.Mutex // No other lock is taken while it is held.
	// cleaned is this replica's cleaner checkpoint, and noted reports whether the cleaner has told it yet.
	cleaned int64
	noted   bool
	// removedBelow is Compaction.RemovedBelow for this replica's log.
	removedBelow int64

	// The following hold for one leader epoch, because an unclean election gives offsets other records.
	epoch      int32
	followers  map[int32]int64
	fromLeader int64
}

// lockIn takes mu, and forgets the reports of other leader epochs.
func (c *compactionState) lockIn(epoch int32) {
	c.mu.Lock()
	if epoch != c.epoch {
		c.epoch, c.followers, c.fromLeader = epoch, nil, 0
	}
}

// TombstoneBound takes the offset up to which this replica's log is compacted, and returns the offset from which the
// cleaner must keep tombstones and markers. The first call must come before this replica leads.
func (p *Partition) TombstoneBound(cleaned int64) int64 {
	c, role := &p.compaction, p.role.Load()
	c.lockIn(role.epoch)
	defer c.mu.Unlock()

	c.cleaned = max(cleaned, 0)
	if !c.noted {
		c.noted = true
		c.removedBelow = max(c.removedBelow, c.cleaned) // An earlier process may have removed anything that it had cleaned.
	}

	bound := min(c.cleaned, c.fromLeader)
	if role.leads {
		bound = p.cleanedByAllLocked()
	}
	c.removedBelow = max(c.removedBelow, bound)
	return bound
}

func (p *Partition) cleanedByAllLocked() int64 {
	s := p.membership.Load()
	if s == nil {
		return 0
	}
	lowest := p.compaction.cleaned
	for _, id := range s.replicas {
		if id != p.table.config.NodeID {
			lowest = min(lowest, p.compaction.followers[id])
		}
	}
	return lowest
}

// copiesCompacted tells whether the rules above concern a follower whose log ends at from. They do while it copies what was once
// compacted, whatever the topic's policy is now. A follower that has caught up causes no look at the disk.
func (p *Partition) copiesCompacted(log *storage.Log, from int64) bool {
	return p.config.Load().Log.Compact || (from < log.End() && from < log.CompactedBelow())
}

// exchangeCompaction takes a follower's report, if there is one, and returns what the leader of epoch tells it.
func (p *Partition) exchangeCompaction(epoch int32, log *storage.Log, report *FollowerPosition) Compaction {
	var onceCompacted int64
	if !p.config.Load().Log.Compact {
		onceCompacted = log.CompactedBelow()
	}
	c := &p.compaction
	c.lockIn(epoch)
	defer c.mu.Unlock()

	if !c.noted { // The cleaner tells nothing of a log that is no longer compacted.
		c.removedBelow = max(c.removedBelow, onceCompacted)
	}
	if c.followers == nil {
		c.followers = map[int32]int64{}
	}
	if report != nil {
		c.followers[report.Replica] = report.Cleaned
	}

	// A replica that was elected in the middle of its copy assigns the remaining offsets anew.
	c.removedBelow = min(c.removedBelow, log.End())
	// The high watermark ensures that no replica with all committed records is emptied.
	return Compaction{CleanedByAll: p.cleanedByAllLocked(), RemovedBelow: min(c.removedBelow, p.hw.Load())}
}

// missesTombstones tells whether a follower's log must be copied anew. A copy that began when the leader had removed as
// much as now is only incomplete.
func (p *Partition) missesTombstones(log *storage.Log, leader Compaction) bool {
	c := &p.compaction
	c.mu.Lock()
	defer c.mu.Unlock()
	return log.Start() < log.End() && max(log.End(), c.removedBelow) < leader.RemovedBelow
}

// followCompaction applies an answer of the leader of epoch, before its records are appended. If it empties the log, they must not be.
func (p *Partition) followCompaction(epoch int32, part *FetchedPartition) (emptied bool, _ error) {
	log := p.log.Load()
	if log != nil && p.missesTombstones(log, part.Compaction) {
		return true, p.truncate(epoch, func(f *partition.Follower, log *storage.Log) (func() error, error) {
			f.Restarted(part.Start)
			return func() error { return log.TruncateFully(part.Start) }, nil
		})
	}

	p.compaction.noteAnswer(epoch, part.Compaction)
	return false, nil
}

// noteAnswer takes what the leader of epoch has told a follower that misses no tombstones.
func (c *compactionState) noteAnswer(epoch int32, leader Compaction) {
	c.lockIn(epoch)
	defer c.mu.Unlock()
	c.fromLeader = leader.CleanedByAll
	c.removedBelow = max(c.removedBelow, leader.RemovedBelow)
}

func (c *compactionState) ownCleaned() int64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.cleaned
}

// truncated notes that the log has lost its offsets from end on.
func (c *compactionState) truncated(end int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.cleaned = min(c.cleaned, end)
	c.removedBelow = min(c.removedBelow, end)
}
