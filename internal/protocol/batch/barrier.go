// SPDX-License-Identifier: Apache-2.0

package batch

import (
	"encoding/binary"
	"math"
)

// BarrierProducer is the producer id of a barrier. It is never allocated.
const BarrierProducer = math.MaxInt64

// The producer epoch of a barrier tells whether the copy before it is known to be whole.
const (
	exactBarrier   = 0
	inexactBarrier = 1
)

// Barrier returns the abort marker that separates the producers of another cluster, whose batches
// were copied into a log, from those that follow. Clients read past it like past any marker. exact
// is false if the other cluster may have had more records.
func Barrier(ts int64, exact bool) View {
	if exact {
		return EndTxnMarker(Abort, ts, BarrierProducer, exactBarrier, 0)
	}
	return EndTxnMarker(Abort, ts, BarrierProducer, inexactBarrier, 0)
}

// IsBarrier tells whether v is a barrier. It reads only the header.
func (v View) IsBarrier() bool { return v.ProducerID() == BarrierProducer && v.Attributes().Control() }

// IsInexactBarrier tells whether v is a barrier before which records may be missing.
func (v View) IsInexactBarrier() bool { return v.IsBarrier() && v.ProducerEpoch() == inexactBarrier }

// Filler returns a batch without records that takes up n offsets from base on.
func Filler(base int64, n int32) View {
	b := NewBuilder(None)
	b.SetBaseOffset(base)
	b.SetLastOffset(base + int64(n) - 1)
	v, err := b.Bytes()
	if err != nil {
		panic("broken invariant: an empty batch is refused: " + err.Error())
	}
	return v
}

// IsFiller tells whether v is what Filler returns. A batch that compaction has emptied keeps its
// timestamp. It reads only the header.
func (v View) IsFiller() bool {
	return v.Count() == 0 && !v.HasProducerID() && v.MaxTimestamp() == NoTimestamp
}

// A FillerMark says what a filler stands for. It takes the place of the base timestamp, which has no other meaning
// in a batch without records. The mark is part of the batch, and therefore reaches every copy of the log.
type FillerMark uint64

// The marks. Any other value says nothing.
const (
	NothingLost FillerMark = 0
	RecordsLost FillerMark = 1
)

const fillerMarkAt = 27

// MarkedFiller is Filler with a mark.
func MarkedFiller(base int64, n int32, mark FillerMark) View {
	v := Filler(base, n)
	binary.BigEndian.PutUint64(v[fillerMarkAt:], uint64(mark))
	v.UpdateCRC()
	return v
}

// FillerMark returns the mark of a filler.
func (v View) FillerMark() FillerMark { return FillerMark(binary.BigEndian.Uint64(v[fillerMarkAt:])) }

// IsLossMarker tells whether v takes up offsets whose records are lost.
func (v View) IsLossMarker() bool {
	return v.IsFiller() && !v.Attributes().Control() && v.FillerMark() == RecordsLost
}
