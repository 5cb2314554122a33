// SPDX-License-Identifier: Apache-2.0

package storage

import "slices"

// Followers of releases up to 0.3 could miss batches while they caught up (replica/gap_check.go). The scrubber finds such gaps,
// and they are reported. They do not count as damage, because a topic that was compacted in the past has gaps too.

// gapsMax bounds the work and the memory for such a topic.
const gapsMax = 16

// Gaps returns the first ranges of offsets that the scrubber has found missing in a log without compaction.
func (l *Log) Gaps() []LostRecords {
	found := l.gaps.Load()
	if found == nil || l.cfg.Load().Compact {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(*found), func(r LostRecords) bool { return r.Next <= l.Start() })
}

// gapSearch follows the scrubber through one log.
type gapSearch struct {
	log   *Log
	next  int64 // The next batch should begin at this offset.
	found []LostRecords
}

func (g *gapSearch) visit(first, next int64) {
	from := max(g.next, g.log.Start())
	g.next = next
	if first <= from || len(g.found) == gapsMax || g.log.cfg.Load().Compact {
		return
	}

	// The scrubber also passes over damage, and the log may have changed since the batch before.
	read, err := g.log.Read(from, next, 1, true)
	if err != nil || read.N == 0 {
		return
	}
	read.Release()

	if read.First > from {
		g.found = append(g.found, LostRecords{from, read.First})
		g.publish()
	}
}

// end forgets the gaps that this search has not found again.
func (g *gapSearch) end() {
	if g.log != nil && g.found == nil && g.log.gaps.Load() != nil {
		g.log.gaps.Store(nil)
		g.log.changed()
	}
}

func (g *gapSearch) publish() {
	g.log.gaps.Store(new(slices.Clone(g.found)))
	g.log.changed()
}
