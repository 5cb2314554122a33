// SPDX-License-Identifier: Apache-2.0

package replica

import (
	"slices"

	"gregor/internal/broker/meta"
	"gregor/internal/protocol/batch"
)

// If the next batch does not fit into an answer, a leader of release 0.3 or earlier sends a smaller one from a later segment
// instead. That looks like a gap of compaction, and is most likely while a follower catches up, as in a rolling upgrade.
// So the follower of such a leader confirms a gap at the beginning of an answer by a fetch of one byte. No batch fits into
// that, and a leader exceeds the limit only for the right one.

func skipsBatches(b *meta.Broker) bool {
	return !slices.ContainsFunc(b.Features, func(f meta.FeatureRange) bool {
		return f.Name == meta.GregorVersion && f.Max >= meta.RecoveryLevel
	})
}

// gapCheck is the state of that confirmation for one partition in one leader epoch.
type gapCheck struct {
	probing bool
	// The leader has no batch in [from, upTo).
	from, upTo int64
}

// fetchBytes returns the partition's limit in the next fetch.
func (g *gapCheck) fetchBytes(usual int) int32 {
	if g.probing {
		return 1
	}
	return int32(usual)
}

// admits tells whether the records of an answer may follow a log's end. It leaves the batch that confirms a gap to the next
// fetch, or else a log with many gaps would be copied one batch at a time.
func (g *gapCheck) admits(records []byte, end int64, leaderSkips bool) bool {
	first, _, err := batch.Next(records)
	if err != nil {
		return true // Nothing will be appended.
	}

	base, probed := first.BaseOffset(), g.probing
	g.probing = false
	switch {
	case !leaderSkips || base <= end || (g.from == end && g.upTo == base):
		return true
	case probed:
		g.from, g.upTo = end, base
	default:
		g.probing = true
	}
	return false
}
