// SPDX-License-Identifier: Apache-2.0

package meta

import (
	"encoding/binary"

	"gregor/internal/protocol/fields"
)

// ObjectName names an object within the directory of its partition in the store. Names are never used twice.
type ObjectName struct {
	Number int64 // the version of a manifest, or the first offset of a data object
	Epoch  int32 // of the leader that wrote it
	Nonce  uint64
}

// IsZero tells whether it names no object. Its Number may still say how many manifests there have been.
func (n ObjectName) IsZero() bool { return n.Nonce == 0 }

// timesCheckedMark is the upper half of the nonce of a manifest whose entries all have checked timestamps. A manifest without
// the mark may have unchecked ones.
const timesCheckedMark = 0x74696d65

// WithTimesChecked returns the name for a manifest whose entries all have checked timestamps.
func (n ObjectName) WithTimesChecked() ObjectName {
	n.Nonce = timesCheckedMark<<32 | uint64(uint32(n.Nonce))
	return n
}

// PointerMode says what the objects of a partition are for. The numbers are stored.
type PointerMode uint8

const (
	// ModeCopy: they are a copy, and the local logs decide what the partition has.
	ModeCopy PointerMode = iota
	// ModeTiered: they are part of the partition, and win over local logs.
	ModeTiered
	// ModeUntiering: tiering was turned off, and the leader has not said yet where its log starts.
	ModeUntiering
	// ModeUntiered is ModeCopy for a partition that was tiered.
	ModeUntiered
)

// Pointer says which manifest of a partition is current, and has what replicas must know without the store.
//
// The store has the records of the offsets [Start, End); Start <= End. In ModeTiered, Start is the log start offset, and
// neither of the two ever falls. Start may rise without a new manifest, so that retention needs no request to the store.
type Pointer struct {
	Sequence   int64 // rises by one with each change
	Mode       PointerMode
	Manifest   ObjectName
	Start, End int64
	// FirstEpoch and LastEpoch are the leader epochs of the offsets Start and End-1; -1: not known.
	FirstEpoch, LastEpoch int32
	// EndsInGap: compaction has removed the batch of End-1. LastEpoch may then be lower than in a log that still has that batch.
	EndsInGap bool
	// These describe the data objects as of the manifest.
	Objects, Bytes, MaxTimestamp int64
}

// ForeignEpoch is a LastEpoch that no log has. It makes the leader continue at End, whatever its log says.
const ForeignEpoch = -2

// Differs tells whether a local log of the offsets [start, end) lacks the last uploaded record, or has another one in its place.
func (p *Pointer) Differs(start, end int64, epochAt func(offset int64) int32) bool {
	if end < p.End {
		return true
	}
	return p.Start < p.End && start < p.End && epochAt(p.End-1) != p.LastEpoch
}

// TimesChecked tells whether no uploaded record can be newer than MaxTimestamp.
func (p *Pointer) TimesChecked() bool {
	return p.Start >= p.End || p.Manifest.Nonce>>32 == timesCheckedMark
}

// LocalLimit is the offset up to which a replica may delete local segments that are still in retention.
func (p *Pointer) LocalLimit(highWatermark int64) int64 {
	if p.Mode != ModeTiered {
		return 0
	}
	return min(p.End, highWatermark)
}

// AppendObjectName appends what ReadObjectName reads.
func AppendObjectName(b []byte, n ObjectName) []byte {
	b = binary.AppendVarint(b, n.Number)
	b = binary.AppendVarint(b, int64(n.Epoch))
	return binary.BigEndian.AppendUint64(b, n.Nonce)
}

// ReadObjectName reads a name.
func ReadObjectName(r *fields.Reader) ObjectName {
	return ObjectName{Number: r.Varint(), Epoch: readEpoch(r), Nonce: r.Uint64()}
}

func readEpoch(r *fields.Reader) int32 {
	n := r.Varint()
	if int64(int32(n)) != n {
		r.Fail()
	}
	return int32(n)
}

// endsInGapBit is stored together with the mode, above its two bits.
const endsInGapBit = 4

// AppendPointer appends what ReadPointer reads.
func AppendPointer(b []byte, p Pointer) []byte {
	mode := byte(p.Mode)
	if p.EndsInGap {
		mode |= endsInGapBit
	}
	b = append(binary.AppendVarint(b, p.Sequence), mode)
	b = AppendObjectName(b, p.Manifest)
	for _, n := range []int64{p.Start, p.End, int64(p.FirstEpoch), int64(p.LastEpoch), p.Objects, p.Bytes, p.MaxTimestamp} {
		b = binary.AppendVarint(b, n)
	}
	return b
}

// ReadPointer reads a pointer.
func ReadPointer(r *fields.Reader) Pointer {
	sequence := r.Varint()
	mode := r.UvarintUpTo(endsInGapBit | uint64(ModeUntiered))
	return Pointer{
		Sequence: sequence, Mode: PointerMode(mode &^ endsInGapBit), EndsInGap: mode&endsInGapBit != 0, Manifest: ReadObjectName(r),
		Start: r.Varint(), End: r.Varint(), FirstEpoch: readEpoch(r), LastEpoch: readEpoch(r),
		Objects: r.Varint(), Bytes: r.Varint(), MaxTimestamp: r.Varint(),
	}
}
