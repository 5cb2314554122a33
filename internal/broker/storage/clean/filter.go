// SPDX-License-Identifier: Apache-2.0

package clean

import (
	"errors"
	"fmt"

	"gregor/internal/base/bytesize"
	"gregor/internal/base/steady"
	"gregor/internal/broker/storage"
	"gregor/internal/broker/storage/missing"
	"gregor/internal/protocol/batch"
)

// filter decides which records of each batch are retained. One cleaning uses it.
type filter struct {
	keys *keyMap
	txns *txns
	// lastRecord is Log.LastRecord. It is asked for each batch, because a log may have millions of producers.
	lastRecord func(producerID int64) (LastRecord, bool)
	// highWatermark is the log's. A batch that ends there is kept without records, so that the log
	// does not seem to end before it.
	highWatermark int64
	keepFrom      int64 // Tombstones and markers from this offset on do not expire.
	now           steady.Time
	retention     int64 // delete.retention.ms
	// spare is memory.Budget.Spare.
	spare func() int64

	builder *batch.Builder
	keep    []kept // It points into a decompressed batch, so it is cleared with that.
	stats   *Stats
}

type kept struct {
	rec    batch.Record
	offset int64
}

// apply returns what is to be written for v: v itself, a smaller batch in the builder's memory, or
// nil for nothing. aborted is an entry for the transaction index.
func (f *filter) apply(v batch.View) (out batch.View, aborted *storage.AbortedTxn, err error) {
	f.stats.ReadBatches++
	f.stats.ReadBytes += int64(len(v))
	if v.IsBarrier() || missing.IsMarker(v) {
		// Later copies of the log need both: a barrier makes them forget the producers before it, and
		// a loss marker tells them that its offsets were not compacted.
		f.stats.KeptBytes += int64(len(v))
		return v, nil, nil
	}
	control := v.Attributes().Control()
	horizon, hasHorizon := v.DeleteHorizon()
	expired := hasHorizon && horizon <= f.now.UnixMilli() && v.LastOffset() < f.keepFrom

	var drop, emptyTxn bool // no record stays; the marker's transaction has no records left
	if control {
		if emptyTxn, aborted, err = f.txns.marker(v); err != nil {
			return nil, nil, err
		}
		drop = emptyTxn && expired
	} else {
		drop = f.txns.data(v)
	}

	var records int
	var changed bool
	if !drop {
		err = v.WithBody(func(body []byte) (err error) {
			records, changed, err = f.retain(v, body, expired, emptyTxn)
			return err
		})
		if err != nil {
			return nil, nil, err
		}
	}
	f.stats.ReadRecords += int64(v.Count())
	f.stats.KeptRecords += int64(records)

	switch {
	case records == 0 && v.NextOffset() != f.highWatermark && !f.isLastOfProducer(v):
		return nil, aborted, nil
	case records == 0:
		out, err = f.empty(v)
	case changed:
		out, err = f.builder.Bytes()
		if f.builder.Size() > largeCopy {
			f.builder = batch.NewBuilder(batch.None) // The next batch needs the memory.
		}
	default:
		out = v
	}
	f.stats.KeptBytes += int64(len(out))
	return out, aborted, err
}

// retain returns how many records of v stay. If the batch changes, they are in the builder.
func (f *filter) retain(v batch.View, body []byte, expired, emptyTxn bool) (records int, changed bool, err error) {
	defer func() {
		clear(f.keep)
		f.keep = f.keep[:0]
	}()
	tombstones, err := f.keepRecords(v, body, expired)
	if err != nil || len(f.keep) == 0 {
		return 0, false, err
	}

	// A tombstone above the last offset in the map has not been cleaned yet: its time begins with the next cleaning.
	// The time of any tombstone begins later if the clock is in doubt, because a horizon is never corrected.
	horizon, hasHorizon := v.DeleteHorizon()
	stamp := !hasHorizon && f.now.IsSettled() && (emptyTxn || (tombstones && v.LastOffset() <= f.keys.latest))
	if len(f.keep) == int(v.Count()) && !stamp {
		return len(f.keep), false, nil
	}
	if stamp {
		horizon, hasHorizon = f.now.StampMilli()+f.retention, true
	}
	return len(f.keep), true, f.rebuild(v, horizon, hasHorizon)
}

// isLastOfProducer tells whether the log would lose the sequence of an active producer (or, after a
// marker, its epoch) together with v.
func (f *filter) isLastOfProducer(v batch.View) bool {
	if !v.HasProducerID() {
		return false
	}
	last, ok := f.lastRecord(v.ProducerID())
	if !ok {
		return false
	}
	if last.DataOffset >= 0 {
		return v.LastOffset() == last.DataOffset
	}
	return v.Attributes().Control() && v.ProducerEpoch() == last.Epoch
}

// keepRecords collects the retained records of v.
func (f *filter) keepRecords(v batch.View, body []byte, overdue bool) (tombstones bool, err error) {
	records := batch.NewReader(body, v.Count())
	for {
		rec, ok, err := records.Next()
		if err != nil || !ok {
			return tombstones, err
		}
		offset := v.BaseOffset() + int64(rec.OffsetDelta)
		if !v.Attributes().Control() && !f.keepRecord(rec, offset, overdue) {
			continue
		}
		tombstones = tombstones || rec.Value == nil
		f.keep = append(f.keep, kept{rec, offset})
	}
}

func (f *filter) keepRecord(rec batch.Record, offset int64, overdue bool) bool {
	switch {
	case offset > f.keys.latest:
		return true // above the map's last offset: kept until the next cleaning
	case rec.Key == nil:
		f.stats.InvalidRecords++
		return false
	case offset < f.keys.last(rec.Key):
		return false
	}
	return rec.Value != nil || !overdue
}

// largeCopy is the size of retained records above which the process must have the memory to spare.
const largeCopy = 16 << 20

var errNoMemory = errors.New("raise the memory limit")

// rebuild puts the retained records into the builder, with the offsets of v.
//
// Differs from Kafka: a copy that would end the process, and again after each restart, makes the log uncleanable instead.
func (f *filter) rebuild(v batch.View, horizon int64, hasHorizon bool) error {
	size := 0
	for _, k := range f.keep {
		size += len(k.rec.Raw())
	}
	if need := 2 * int64(size); size > largeCopy && need > f.spare() {
		return fmt.Errorf("the batch at offset %d needs %s of free memory to be compacted; %w", v.BaseOffset(), bytesize.Text(need), errNoMemory)
	}

	f.begin(v, v.Attributes().Codec())
	f.builder.Grow(size)
	if hasHorizon {
		f.builder.SetDeleteHorizon(horizon)
	}
	for _, k := range f.keep {
		f.builder.AppendRecord(k.offset, v.Timestamp(k.rec), k.rec)
	}
	return nil
}

// empty returns a batch without records, with the offsets, producer and time of v.
func (f *filter) empty(v batch.View) (batch.View, error) {
	f.begin(v, batch.None)
	out, err := f.builder.Bytes()
	if err == nil {
		out.SetMaxTimestamp(v.MaxTimestamp(), v.Attributes().LogAppendTime())
		out.UpdateCRC()
	}
	return out, err
}

func (f *filter) begin(v batch.View, codec batch.Codec) {
	b := f.builder
	b.Reset()
	b.SetCodec(codec, batch.DefaultLevel)
	b.SetBaseOffset(v.BaseOffset())
	b.SetLastOffset(v.LastOffset())
	b.SetLeaderEpoch(v.LeaderEpoch())
	b.SetProducer(v.ProducerID(), v.ProducerEpoch(), v.BaseSequence())
	b.SetTransactional(v.Attributes().Transactional())
	b.SetControl(v.Attributes().Control())
	if v.Attributes().LogAppendTime() {
		b.SetLogAppendTime(v.MaxTimestamp())
	}
}
