// SPDX-License-Identifier: Apache-2.0

// Package timecheck records for which offsets of a log the largest timestamps in the batch headers were compared with the
// records, and where they differ. It has no side effects and no lock. The bytes: docs/formats/log-directory.md.
package timecheck

import (
	"cmp"
	"encoding/binary"
	"hash/crc32"
	"math"
	"slices"
)

// Range is the offsets [First, Next).
type Range struct{ First, Next int64 }

// Misstated is a range in which some header is wrong. None of its records is newer than MaxTimestamp.
type Misstated struct {
	Range
	MaxTimestamp int64
}

// State is what is known of one log. The zero value knows nothing.
type State struct {
	// checked is sorted, and its ranges do not touch.
	checked []Range
	// misstated is sorted by the first offset. Its ranges may overlap.
	misstated []Misstated
	// misstatedEnd is the highest end in misstated, so that questions about newer offsets do not search it.
	misstatedEnd int64
}

// maxRanges bounds the list where checked and unchecked appends alternate.
const maxRanges = 64

// Appended is Add for the end of the log. It may leave the range unchecked.
func (s *State) Appended(r Range) {
	switch n := len(s.checked); {
	case n > 0 && s.checked[n-1].Next == r.First:
		s.checked[n-1].Next = r.Next
	case n < maxRanges:
		s.Add(r)
	}
}

// Add notes that a range was checked.
func (s *State) Add(r Range) {
	if r.First >= r.Next {
		return
	}
	from, _ := slices.BinarySearchFunc(s.checked, r.First, func(x Range, first int64) int { return cmp.Compare(x.Next, first) })
	upTo := from
	for ; upTo < len(s.checked) && s.checked[upTo].First <= r.Next; upTo++ {
		r = Range{min(r.First, s.checked[upTo].First), max(r.Next, s.checked[upTo].Next)}
	}
	s.checked = slices.Replace(s.checked, from, upTo, r)
}

// AddMisstated notes wrong headers.
func (s *State) AddMisstated(m Misstated) {
	at, _ := slices.BinarySearchFunc(s.misstated, m.First, func(x Misstated, first int64) int { return cmp.Compare(x.First, first) })
	s.misstated = slices.Insert(s.misstated, at, m)
	s.misstatedEnd = max(s.misstatedEnd, m.Next)
}

// Unchecked returns the first part of r that was not checked.
func (s *State) Unchecked(r Range) (_ Range, found bool) {
	for _, x := range s.checked {
		if x.First > r.First {
			r.Next = min(r.Next, x.First)
			break
		}
		r.First = max(r.First, x.Next)
	}
	return r, r.First < r.Next
}

// Misstated returns the parts of r with wrong headers, sorted by their first offsets.
func (s *State) Misstated(r Range) (found []Misstated) {
	if r.First >= s.misstatedEnd {
		return nil
	}
	for _, m := range s.misstated {
		m.Range = m.within(r)
		if m.First < m.Next {
			found = append(found, m)
		}
	}
	return found
}

func (r Range) within(o Range) Range { return Range{max(r.First, o.First), min(r.Next, o.Next)} }

// Within returns what is known of r.
func (s *State) Within(r Range) State {
	part := State{misstated: s.Misstated(r), misstatedEnd: min(s.misstatedEnd, r.Next)}
	for _, x := range s.checked {
		part.Add(x.within(r))
	}
	return part
}

const (
	entrySize    = 24
	checksumSize = 4
	// onlyChecked is stored in place of the timestamp for an entry of the checked list.
	onlyChecked = math.MinInt64
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// Encode returns the content of the file.
func (s *State) Encode() (b []byte) {
	add := func(numbers ...int64) {
		for _, n := range numbers {
			b = binary.BigEndian.AppendUint64(b, uint64(n))
		}
	}
	for _, r := range s.checked {
		add(r.First, r.Next, onlyChecked)
	}
	for _, m := range s.misstated {
		add(m.First, m.Next, m.MaxTimestamp)
	}
	return binary.BigEndian.AppendUint32(b, crc32.Checksum(b, castagnoli))
}

// Load adds the content of a file, and returns the end of its last range. A damaged file adds nothing.
func (s *State) Load(b []byte) (end int64) {
	size := len(b) - checksumSize
	if size < 0 || size%entrySize != 0 || crc32.Checksum(b[:size], castagnoli) != binary.BigEndian.Uint32(b[size:]) {
		return 0
	}
	for entry := range slices.Chunk(b[:size], entrySize) {
		number := func(i int) int64 { return int64(binary.BigEndian.Uint64(entry[8*i:])) }
		m := Misstated{Range{number(0), number(1)}, number(2)}
		if m.MaxTimestamp == onlyChecked {
			s.Add(m.Range)
		} else {
			s.AddMisstated(m)
		}
		end = max(end, m.Next)
	}
	return end
}
