// SPDX-License-Identifier: Apache-2.0

package clean

import (
	"gregor/internal/broker/storage/missing"
	"gregor/internal/protocol/batch"
)

// markingOutput writes a loss marker for each lost range that the kept batches leave uncovered. Such
// ranges exist where a log lists its losses, but has a gap or a placeholder at their offsets.
type markingOutput struct {
	Output
	log Log
	// lost is sorted. Its ranges are dropped as the output passes them.
	lost []missing.Range
	// next is the offset up to which the output is complete.
	next int64
}

// Append adds a batch, after the markers that are due before it.
func (o *markingOutput) Append(v batch.View) error {
	if err := o.markUpTo(v.BaseOffset()); err != nil {
		return err
	}
	// The filter keeps the last batch of a log, which may be an unmarked placeholder.
	if trace, _ := missing.TraceOf(v); trace == missing.Placeholder && len(o.lost) > 0 && o.lost[0].Overlaps(missing.RangeOf(v)) {
		v = missing.NewMarker(missing.RangeOf(v), v.LeaderEpoch())
	}
	o.next = v.NextOffset()
	return o.Output.Append(v)
}

// markUpTo writes the markers for the lost offsets between the last batch and end.
func (o *markingOutput) markUpTo(end int64) error {
	for len(o.lost) > 0 && o.lost[0].First < end {
		uncovered := o.lost[0].Within(missing.Between(o.next, end))
		if uncovered.IsEmpty() && o.lost[0].Next > end {
			return nil // The range continues after the batch at end.
		}
		if uncovered.IsEmpty() {
			o.lost = o.lost[1:]
			continue
		}

		uncovered.Next = min(uncovered.Next, uncovered.First+missing.MaxMarked)
		if err := o.Output.Append(missing.NewMarker(uncovered, o.log.EpochAt(uncovered.First))); err != nil {
			return err
		}
		o.next = uncovered.Next
	}
	return nil
}
