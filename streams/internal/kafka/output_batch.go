// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"bytes"
	"encoding/binary"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/streams/internal/format"
	"gregor/streams/internal/task"
)

// batch is a record batch to send.
type batch struct {
	records format.Records // Bytes begins with room for the header
	maxTime int64
	log     *Changelog
	sealed  bool
}

var freeBatches = sync.Pool{New: func() any { return new(batch) }}

func newBatch() *batch {
	b := freeBatches.Get().(*batch)
	*b = batch{records: format.Records{Bytes: append(b.records.Bytes[:0], make([]byte, batchHeaderBytes)...)}}
	return b
}

func (b *batch) size() int { return len(b.records.Bytes) - batchHeaderBytes }

// add appends a record, and returns its size.
func (b *batch) add(o *task.Output, log *Changelog) int {
	before, at := b.size(), o.Time
	if at < 0 {
		at = time.Now().UnixMilli()
	}
	b.records.Append(&format.Record{Key: o.Key, Value: o.Value, Headers: o.Headers, Time: at, Offset: int64(b.records.Count)})
	b.maxTime = max(b.maxTime, at)
	if log != nil {
		b.log = log
	}
	return b.size() - before
}

// seal completes the batch with the producer's fields of h. Further calls return the same bytes.
func (b *batch) seal(h kmsg.RecordBatch, compressor kgo.Compressor) []byte {
	if b.sealed {
		return b.records.Bytes
	}
	raw := b.records.Bytes
	if compressor != nil {
		if packed, codec := compressor.Compress(new(bytes.Buffer), raw[batchHeaderBytes:]); codec > kgo.CodecNone && len(packed) < b.size() {
			raw, h.Attributes = append(raw[:batchHeaderBytes], packed...), h.Attributes|int16(codec)
		}
	}
	h.Length, h.PartitionLeaderEpoch, h.Magic = int32(len(raw)-lengthEnd), -1, 2
	h.NumRecords, h.LastOffsetDelta = int32(b.records.Count), int32(b.records.Count-1)
	h.FirstTimestamp, h.MaxTimestamp = b.records.BaseTime, b.maxTime
	h.AppendTo(raw[:0])
	binary.BigEndian.PutUint32(raw[crcAt:], batchCRC(raw))
	b.records.Bytes, b.sealed = raw, true
	return raw
}

// acknowledged ends the use of the batch. A broker may not know the offset of a duplicate.
func (b *batch) acknowledged(offset int64) {
	if b.log != nil && offset >= 0 {
		b.log.End.Store(offset + int64(b.records.Count))
	}
	freeBatches.Put(b)
}
