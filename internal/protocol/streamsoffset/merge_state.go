// SPDX-License-Identifier: Apache-2.0

package streamsoffset

import (
	"math/bits"
	"slices"

	"gregor/internal/protocol/fields"
)

const (
	mergeVersion = 1

	// MergeStateBytes is the most that a MergeState adds to offset metadata before Base64, apart from its packed positions.
	// It includes the number of marks, which metadata without marks otherwise omits.
	MergeStateBytes = 4 + 1 + 8 + 8 + 4 + 1
)

// MergeState follows the marks in offset metadata. Java neither reads nor keeps it.
type MergeState struct {
	Clock int64 // the merge time of the last record that the task has processed, or -1
	Lanes Lanes
}

// Lanes says which records above a committed offset are processed already.
type Lanes struct {
	Base int64 // the committed offset
	// Ahead has an element for each writer, whose records below Base plus that element are processed.
	// It is empty if no record from Base on is processed.
	Ahead []int64
}

// End returns the offset after the highest processed record.
func (l Lanes) End() int64 {
	if len(l.Ahead) == 0 {
		return l.Base
	}
	return l.Base + slices.Max(l.Ahead)
}

// MaxAhead returns the greatest element of Lanes.Ahead with which the positions of some writers fit into a number of bytes.
func MaxAhead(writers, bytes int) int64 {
	const maxWidth = 62
	return 1<<min(max(bytes, 0)*8/max(writers, 1), maxWidth) - 1
}

func (m *MergeState) append(b []byte) []byte {
	b = fields.AppendInt64(append(b, mergeVersion), m.Clock)
	ahead := m.Lanes.Ahead
	if len(ahead) == 0 {
		return b
	}

	width := max(1, bits.Len64(uint64(slices.Max(ahead))))
	packed := make([]byte, (len(ahead)*width+7)/8)
	for bit := range len(ahead) * width {
		packed[bit/8] |= byte(ahead[bit/width]>>(bit%width)&1) << (bit % 8)
	}
	b = fields.AppendInt32(fields.AppendInt64(b, m.Lanes.Base), int32(len(ahead)))
	return append(append(b, byte(width)), packed...)
}

// parseMergeState returns nil if b is empty or malformed.
func parseMergeState(b []byte) *MergeState {
	r := fields.Reader{B: b}
	version := r.Byte()
	m := &MergeState{Clock: r.Int64()}
	if r.Bad || version != mergeVersion {
		return nil
	}
	if len(r.B) == 0 {
		return m
	}

	m.Lanes.Base = r.Int64()
	count, width := int(r.Int32()), int(r.Byte())
	if r.Bad || count < 1 || width < 1 || width > 63 || count > len(r.B)*8/width {
		return nil
	}
	m.Lanes.Ahead = make([]int64, count)
	for bit := range count * width {
		m.Lanes.Ahead[bit/width] |= int64(r.B[bit/8]>>(bit%8)&1) << (bit % width)
	}
	return m
}
