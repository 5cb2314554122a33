// SPDX-License-Identifier: Apache-2.0

package finished

// A position names the leader epoch of the record before it. An offset beyond the end of that epoch is one of another history: the
// consumer has read records that an unclean election has removed, and has not read those that now have their offsets.
//
// Some clients leave the epoch at 0 in every commit, so after the first election all their positions look like that. One position
// cannot tell the two apart, and neither can two different ones, because a consumer of another history still commits what it had
// fetched. But that consumer soon stops, wherever the former log ended, while the other client follows this log. So the epoch 0
// counts as no epoch once the group has
//
//   - twice moved to where the log ended when it was last measured, or further, or
//   - moved to exactly the present end and stayed there for a round, which frees a full disk on which the log cannot grow.
//
// For example, epoch 0 ends at offset 10. Rounds find the group at 15 of 20, at 25 of 30, and at 35 of 40, and the third believes it.
// A group that they find at 12, 14 and 16 keeps all records.

// endsToReach is how many former ends of the log a group must reach.
const endsToReach = 2

// zeroEpoch is the evidence that a group commits the epoch 0 whatever it reads. It lasts for one leader epoch, because each election
// can begin another history.
type zeroEpoch struct {
	// last is the latest position, or 0 before the first. goal is the end of the log that the group must reach next.
	last, goal int64
	reached    int
	// exactEnd is the end of the log if the latest move has led exactly there, and 0 otherwise.
	exactEnd int64
}

func (z *zeroEpoch) isPlaceholder() bool { return z.reached >= endsToReach }

// noteMove takes a new position that lies within the log and beyond the end of epoch 0, the offset after any markers at that position,
// and the end of the log. The last stable offset would not do as that end, because an open transaction keeps it below late commits.
func (z *zeroEpoch) noteMove(offset, afterMarkers, end int64) {
	z.exactEnd = 0
	switch {
	case z.last == 0:
		z.goal = end
	case offset > z.last && afterMarkers >= z.goal:
		z.reached++
		z.goal = end
		if afterMarkers == end {
			z.exactEnd = end
		}
	}
	z.last = offset
}

// noteStay takes the end of the log in a round that finds the position unchanged, and reports whether that completes the evidence.
func (z *zeroEpoch) noteStay(end int64) bool {
	if z.exactEnd > 0 && end == z.exactEnd {
		z.reached = endsToReach
	}
	return z.isPlaceholder()
}
