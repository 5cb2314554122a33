// SPDX-License-Identifier: Apache-2.0

package index

import (
	"io"
	"slices"
	"sort"
)

// InterpolateFile is LookupFile for a segment that is known to end at offset next. Bisection takes
// twelve reads in the index of a 1 GiB segment. Offsets mostly rise evenly, so guessing the place
// takes two or three. After some wrong guesses, the rest is bisected. It reads into buffer if that is large enough.
func InterpolateFile(r io.ReaderAt, size, base, next, target int64, buffer []byte) (Entry, bool, error) {
	const block, guesses = 128, 4
	// The result is among the entries [from, upTo), whose offsets lie between low and high.
	from, upTo := int64(0), size/OffsetEntrySize
	low, high := int64(0), next-base
	wanted := target - base

	entries := slices.Grow(buffer[:0], block*OffsetEntrySize)[:block*OffsetEntrySize]
	entry := func(i int) []byte { return entries[i*OffsetEntrySize:] }
	for n := 0; n < guesses && upTo-from > block && low < high; n++ {
		guess := from + int64(float64(upTo-from)*float64(wanted-low)/float64(high-low))
		first := min(max(guess-block/2, from), upTo-block)
		if err := readFull(r, entries, first*OffsetEntrySize); err != nil {
			return Entry{}, false, err
		}

		switch above := sort.Search(block, func(i int) bool { return relativeOffset(entry(i)) > wanted }); above {
		case 0:
			upTo, high = first, relativeOffset(entry(0))
		case block:
			from, low = first+block-1, relativeOffset(entry(block-1))
		default:
			e, ok := offsetEntry(base, entry(above-1))
			return e, ok, nil
		}
	}

	rest := (upTo - from) * OffsetEntrySize
	return LookupFile(io.NewSectionReader(r, from*OffsetEntrySize, rest), rest, base, target)
}
