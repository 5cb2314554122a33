// SPDX-License-Identifier: Apache-2.0

package format

import (
	"encoding/binary"
	"math/bits"
	"runtime"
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

// Append adds a record.
func (b *Records) Append(r *Record) {
	b.Count++
	if b.Count == 1 {
		b.BaseOffset, b.BaseTime = r.Offset, r.Time
	}
	at, offset := r.Time-b.BaseTime, r.Offset-b.BaseOffset
	size := 1 + varintSize(at) + varintSize(offset) + fieldSize(len(r.Key)) + fieldSize(len(r.Value)) + varintSize(int64(len(r.Headers)))
	for _, h := range r.Headers {
		size += fieldSize(len(h.Key)) + fieldSize(len(h.Value))
	}
	dst := append(binary.AppendVarint(b.Bytes, int64(size)), 0) // no attributes
	dst = binary.AppendVarint(binary.AppendVarint(dst, at), offset)
	dst = binary.AppendVarint(appendField(appendField(dst, r.Key), r.Value), int64(len(r.Headers)))
	for _, h := range r.Headers {
		dst = appendField(append(binary.AppendVarint(dst, int64(len(h.Key))), h.Key...), h.Value)
	}
	b.Bytes = dst
}

func varintSize(n int64) int { return (bits.Len64(uint64(n<<1^n>>63)|1) + 6) / 7 }
func fieldSize(n int) int    { return varintSize(int64(n)) + n }

func appendField(dst, b []byte) []byte {
	if b == nil {
		return binary.AppendVarint(dst, -1)
	}
	return append(binary.AppendVarint(dst, int64(len(b))), b...)
}

// Next removes the first record and stores it in r, which then points into Bytes.
// It returns false if there is none, or if it is malformed: then Count stays above zero.
func (b *Records) Next(r *Record) bool {
	outer := varintReader{bytes: b.Bytes}
	in := varintReader{bytes: outer.field(), at: 1}
	if b.Count <= 0 || len(in.bytes) == 0 {
		return false
	}
	r.Time = b.BaseTime + in.number()
	if b.AppendTime {
		r.Time = b.BaseTime
	}
	r.Offset = b.BaseOffset + in.number()
	r.Key, r.Value, r.Headers = in.field(), in.field(), nil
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
	for r := (Record{}); b.Next(&r); {
		if r.Offset < offset {
			rest = b
		}
	}
	return rest, b.Count == 0
}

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
