// SPDX-License-Identifier: Apache-2.0

package format

import (
	"encoding/binary"
	"hash/crc32"
	"slices"
)

// StampHeader is the last header of a record in a merged repartition topic. See docs/formats/streams-merge.md.
const StampHeader = "__streams.from"

// maxWriter keeps a damaged stamp from making its reader allocate lanes without bound.
const maxWriter = 1 << 17

// enteredBytes is the size of Stamp.Entered.
const enteredBytes = 8

// Stamp is the value of StampHeader.
type Stamp struct {
	Writer int32 // the partition of the task that wrote the record
	Delay  int64 // the record's merge time minus its timestamp
	// Entered is when the record's cause entered the application, in Unix microseconds, or 0.
	Entered int64
}

// TopicHash identifies the topic for which a stamp was made. A program may copy the header to other topics.
func TopicHash(topic string) uint32 { return crc32.ChecksumIEEE([]byte(topic)) }

// Append encodes the stamp for the topic with a hash.
func (s Stamp) Append(dst []byte, topic uint32) []byte {
	dst = binary.BigEndian.AppendUint32(dst, topic)
	dst = binary.AppendVarint(binary.AppendVarint(dst, int64(s.Writer)), s.Delay)
	if s.Entered > 0 {
		dst = binary.BigEndian.AppendUint64(dst, uint64(s.Entered))
	}
	return dst
}

// ParseStamp returns false if b is malformed or was made for another topic.
func ParseStamp(b []byte, topic uint32) (Stamp, bool) {
	if len(b) < crc32.Size || binary.BigEndian.Uint32(b) != topic {
		return Stamp{}, false
	}
	in := varintReader{bytes: b, at: crc32.Size}
	writer := in.number()
	s := Stamp{Writer: int32(writer), Delay: in.number()}
	if !in.failed && len(b)-in.at >= enteredBytes {
		s.Entered = Int64(b[in.at:])
	}
	return s, !in.failed && writer >= 0 && writer < maxWriter
}

// WithoutStamps removes all stamps from headers, in place.
func WithoutStamps(headers []Header) []Header {
	headers = slices.DeleteFunc(headers, func(h Header) bool { return h.Key == StampHeader })
	if len(headers) == 0 {
		return nil
	}
	return slices.Clip(headers)
}

// Envelope is what can be learned about a record without allocating its headers.
type Envelope struct {
	Offset, Time int64
	Body         []byte // the key, value and headers, for ParseBody
	Stamp        []byte // nil unless the last header is StampHeader
}

// NextEnvelope is Next for a reader that only checks, sorts or skips records.
func (b *Records) NextEnvelope(e *Envelope) bool {
	outer := varintReader{bytes: b.Bytes}
	in := varintReader{bytes: outer.field(), at: 1}
	if b.Count <= 0 || len(in.bytes) == 0 {
		return false
	}
	e.Time = b.timeAt(in.number())
	e.Offset = b.BaseOffset + in.number()
	start := in.at
	in.field()
	in.field()
	e.Body, e.Stamp = in.bytes[start:in.at], nil // Most records have no header but the stamp.

	for n := in.number(); n > 0 && !in.failed; n-- {
		key, value := in.field(), in.field()
		if n == 1 && string(key) == StampHeader {
			e.Stamp = value
		} else {
			e.Body = in.bytes[start:]
		}
	}
	if in.failed {
		return false
	}
	b.Bytes, b.Count = b.Bytes[outer.at:], b.Count-1
	return true
}

// BodyKey returns the key in an Envelope's Body.
func BodyKey(body []byte) []byte { return (&varintReader{bytes: body}).field() }

// ParseBody sets the key, value and headers of r from an Envelope's Body. It leaves out all stamps.
func ParseBody(body []byte, r *Record) {
	in := varintReader{bytes: body}
	r.Key = in.field()
	r.Value = in.field()
	r.Headers = nil
	if in.at == len(body) {
		return
	}

	for range in.number() {
		key, value := in.field(), in.field()
		if string(key) != StampHeader {
			r.Headers = append(r.Headers, Header{string(key), value})
		}
	}
	r.Headers = slices.Clip(r.Headers)
}
