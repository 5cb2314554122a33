// SPDX-License-Identifier: Apache-2.0

package share

import (
	"cmp"
	"math"
)

func (b Batch) invalid() bool { return b.First < 0 || b.Last < b.First || b.Last == math.MaxInt64 }

// merge combines two lists of ascending batches into a new one without offsets below start. Where
// they overlap the higher delivery count wins, and then the higher state, so that a write that
// arrives late or twice undoes nothing. Source: PersisterStateBatchCombiner.
func merge(a, b []Batch, start int64) []Batch {
	out := make([]Batch, 0, len(a)+len(b))
	for at := start; ; {
		a, b = from(a, at), from(b, at)
		if len(a) == 0 || (len(b) > 0 && precedes(b[0], a[0], at)) {
			a, b = b, a
		}
		if len(a) == 0 {
			return out
		}
		next := a[0]
		next.First = max(next.First, at)
		if len(b) > 0 && b[0].First > next.First {
			next.Last = min(next.Last, b[0].First-1)
		} else if len(b) > 0 {
			next.Last = min(next.Last, b[0].Last)
		}
		out, at = appendJoined(out, next), next.Last+1
	}
}

// from drops the batches that end before the offset.
func from(list []Batch, offset int64) []Batch {
	for len(list) > 0 && list[0].Last < offset {
		list = list[1:]
	}
	return list
}

// precedes tells whether x, rather than y, has the state of the first offset from at on.
func precedes(x, y Batch, at int64) bool {
	return cmp.Or(cmp.Compare(max(x.First, at), max(y.First, at)), cmp.Compare(y.Count, x.Count), cmp.Compare(y.State, x.State)) < 0
}

func appendJoined(list []Batch, b Batch) []Batch {
	if n := len(list) - 1; n >= 0 && list[n].Last+1 == b.First && list[n].State == b.State && list[n].Count == b.Count {
		list[n].Last = b.Last
		return list
	}
	return append(list, b)
}

// ascending returns batches that may be in any order, and overlap, as merge needs them.
func ascending(list []Batch) []Batch {
	for i := 1; i < len(list); i++ {
		if list[i].First <= list[i-1].Last {
			return merge(ascending(list[:len(list)/2]), ascending(list[len(list)/2:]), 0)
		}
	}
	return list
}
