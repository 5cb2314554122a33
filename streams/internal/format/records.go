// SPDX-License-Identifier: Apache-2.0

package format

import (
	"runtime"

	"gregor/internal/protocol/batch"
)

// Record is a record as bytes. A nil key or value is null.
type Record struct {
	Key, Value []byte
	Headers    []Header
	Time       int64
	Offset     int64
}

// Records is the uncompressed content of a record batch (Kafka's DefaultRecord). Records stay in
// this form until they are processed, so that none of them is allocated.
type Records struct {
	BaseOffset, BaseTime int64
	AppendTime           bool // all records have BaseTime
	Count                int
	Bytes                []byte
}

// RecordsOf encodes records that follow each other. Only the offset of the first is used.
func RecordsOf(records ...Record) Records {
	if len(records) == 0 {
		return Records{}
	}
	var builder batch.Builder
	for _, r := range records {
		builder.Append(r.Time, r.Key, r.Value, AppendBatchHeaders(nil, r.Headers)...)
	}
	encoded, err := builder.Bytes()
	if err != nil {
		panic("broken invariant: records exceed the size of a batch: " + err.Error())
	}
	return Records{BaseOffset: records[0].Offset, BaseTime: records[0].Time, Count: len(records), Bytes: encoded.Records()}
}

// AppendBatchHeaders converts headers for the encoder of record batches.
func AppendBatchHeaders(dst []batch.Header, headers []Header) []batch.Header {
	for _, h := range headers {
		dst = append(dst, batch.Header(h))
	}
	return dst
}

// Next removes the first record and stores it in r, which then points into Bytes.
// It returns false if there is none, or if it is malformed: then Count stays above zero.
func (b *Records) Next(r *Record) bool {
	outer := varintReader{bytes: b.Bytes}
	in := varintReader{bytes: outer.field(), at: 1}
	if b.Count <= 0 || len(in.bytes) == 0 {
		return false
	}
	r.Time = b.timeAt(in.number())
	r.Offset = b.BaseOffset + in.number()
	r.Key = in.field()
	r.Value = in.field()
	r.Headers = nil
	for n := in.number(); n > 0 && !in.failed; n-- {
		r.Headers = append(r.Headers, Header{string(in.field()), in.field()})
	}
	if in.failed {
		return false
	}
	r.Headers = r.Headers[:len(r.Headers):len(r.Headers)]
	b.Bytes, b.Count = b.Bytes[outer.at:], b.Count-1
	return true
}

func (b *Records) timeAt(delta int64) int64 {
	if b.AppendTime {
		return b.BaseTime
	}
	return b.BaseTime + delta
}

// Prefetch loads about n records into the processor's cache. These reads overlap,
// whereas parsing would wait for memory once for each record.
func (b *Records) Prefetch(n int) {
	const limit, cacheLine = 16 << 10, 64
	var sum byte
	for i, end := 0, min(len(b.Bytes)/max(b.Count, n)*n, limit); i < end; i += cacheLine {
		sum += b.Bytes[i]
	}
	runtime.KeepAlive(sum)
}

// From returns the records from an offset on, and whether all are well-formed.
func (b Records) From(offset int64) (Records, bool) {
	rest := b
	for e := (Envelope{}); b.NextEnvelope(&e); {
		if e.Offset < offset {
			rest = b
		}
	}
	return rest, b.Count == 0
}

// varintReader is used instead of fields.Reader because it advances an index, not a slice, and Next runs for every record.
type varintReader struct {
	bytes  []byte
	at     int
	failed bool
}

func (r *varintReader) number() int64 {
	var u uint64
	for shift := uint(0); shift < 64 && r.at < len(r.bytes); shift += 7 {
		b := r.bytes[r.at]
		r.at++
		u |= uint64(b&0x7f) << shift
		if b < 0x80 {
			return int64(u>>1) ^ -int64(u&1)
		}
	}
	r.failed = true
	return 0
}

func (r *varintReader) field() []byte {
	n := r.number()
	if n < 0 || n > int64(len(r.bytes)-r.at) {
		r.failed = r.failed || n > 0
		return nil
	}
	r.at += int(n)
	return r.bytes[r.at-int(n) : r.at : r.at]
}
