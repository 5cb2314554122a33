// SPDX-License-Identifier: Apache-2.0

package missing

import (
	"encoding/binary"
	"math"

	"gregor/internal/protocol/batch"
)

// Trace is the evidence of a range of offsets without records.
type Trace int8

const (
	// Gap means that no batch has the offsets.
	Gap Trace = iota
	// Placeholder is a batch without records that does not say why it has none.
	Placeholder
	// LosslessFiller is a batch without records for offsets that the source of a copy lacked too.
	LosslessFiller
	// Marker is a loss marker: a batch without records for offsets whose records are lost.
	Marker
	// Listed means that the range is in the log's list of lost records.
	Listed
)

// NewLosslessFiller returns a batch without records for n offsets at which nothing was lost.
func NewLosslessFiller(base int64, n int32) batch.View {
	return batch.MarkedFiller(base, n, batch.NothingLost)
}

// MaxMarked is the largest number of offsets that one loss marker can take up.
const MaxMarked = math.MaxInt32

// NewMarker returns the loss marker for a range of at most MaxMarked offsets, which all belong to one
// leader epoch. Consumers skip a marker.
func NewMarker(lost Range, leaderEpoch int32) batch.View {
	v := batch.MarkedFiller(lost.First, int32(lost.Next-lost.First), batch.RecordsLost)
	v.SetLeaderEpoch(leaderEpoch)
	return v
}

// A loss marker has no producer, so its producer epoch has no other meaning either.
const (
	producerEpochAt = 51
	decidedEpoch    = 0
)

// NewDecidedMarker is NewMarker for a loss that changes the outcome of no transaction. A restore knows that, because it leaves
// out the transactions whose outcome it cannot prove.
func NewDecidedMarker(lost Range, leaderEpoch int32) batch.View {
	v := NewMarker(lost, leaderEpoch)
	binary.BigEndian.PutUint16(v[producerEpochAt:], decidedEpoch)
	v.UpdateCRC()
	return v
}

// IsDecidedMarker reports whether a batch was made by NewDecidedMarker. It reads only the header.
func IsDecidedMarker(v batch.View) bool { return IsMarker(v) && v.ProducerEpoch() == decidedEpoch }

// IsMarker reports whether a batch is a loss marker.
func IsMarker(v batch.View) bool { return v.IsLossMarker() }

// TrimMarker returns the part of a loss marker from an offset on, and any other batch unchanged. A copy of a log
// that ends at this offset may have records which the log has lost since, and it keeps those records.
func TrimMarker(v batch.View, offset int64) batch.View {
	if v.BaseOffset() >= offset || v.NextOffset() <= offset || !IsMarker(v) {
		return v
	}
	if IsDecidedMarker(v) {
		return NewDecidedMarker(Between(offset, v.NextOffset()), v.LeaderEpoch())
	}
	return NewMarker(Between(offset, v.NextOffset()), v.LeaderEpoch())
}

// MayStandForLoss reports whether a batch is a loss marker, or a placeholder that may stand for lost records.
func MayStandForLoss(v batch.View) bool {
	trace, _ := TraceOf(v)
	return trace == Marker || trace == Placeholder
}

// TraceOf returns the trace of a batch that only takes up offsets. isFiller is false for every other
// batch, including a batch that compaction has emptied. TraceOf reads only the header.
func TraceOf(v batch.View) (_ Trace, isFiller bool) {
	if !v.IsFiller() || v.Attributes().Control() {
		return Gap, false
	}
	switch v.FillerMark() {
	case batch.NothingLost:
		return LosslessFiller, true
	case batch.RecordsLost:
		return Marker, true
	}
	return Placeholder, true
}

// RangeOf returns the offsets of a batch.
func RangeOf(v batch.View) Range { return Range{v.BaseOffset(), v.NextOffset()} }
