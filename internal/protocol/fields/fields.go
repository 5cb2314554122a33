// SPDX-License-Identifier: Apache-2.0

// Package fields decodes fields of Kafka's and Gregor's own formats: big-endian integers, varints,
// strings, lists and tagged fields.
package fields

import (
	"encoding/binary"
	"math"
)

// Reader reads fields one after another. After an invalid field Bad is set, B is empty, and all
// further fields are zero, so that callers need to check only once. Returned byte slices point into
// B.
type Reader struct {
	B   []byte // the remaining bytes
	Bad bool
}

// Fail marks the data as invalid: a field has an illegal value.
func (r *Reader) Fail() { r.B, r.Bad = nil, true }

// Take reads n bytes.
func (r *Reader) Take(n int) []byte {
	if n < 0 || n > len(r.B) {
		r.Fail()
		return nil
	}
	out := r.B[:n:n]
	r.B = r.B[n:]
	return out
}

// Byte reads one byte.
func (r *Reader) Byte() byte {
	if b := r.Take(1); b != nil {
		return b[0]
	}
	return 0
}

// Int16 reads two bytes, big-endian.
func (r *Reader) Int16() int16 {
	if b := r.Take(2); b != nil {
		return int16(binary.BigEndian.Uint16(b))
	}
	return 0
}

// Int32 reads four bytes, big-endian.
func (r *Reader) Int32() int32 {
	if b := r.Take(4); b != nil {
		return int32(binary.BigEndian.Uint32(b))
	}
	return 0
}

// Int64 reads eight bytes, big-endian.
func (r *Reader) Int64() int64 {
	if b := r.Take(8); b != nil {
		return int64(binary.BigEndian.Uint64(b))
	}
	return 0
}

// Uint16, Uint32 and Uint64 read unsigned integers, big-endian.
func (r *Reader) Uint16() uint16 { return uint16(r.Int16()) }
func (r *Reader) Uint32() uint32 { return uint32(r.Int32()) }
func (r *Reader) Uint64() uint64 { return uint64(r.Int64()) }

// UUID reads 16 bytes.
func (r *Reader) UUID() (id [16]byte) {
	copy(id[:], r.Take(16))
	return id
}

// Uvarint reads an unsigned varint.
func (r *Reader) Uvarint() uint64 {
	v, n := binary.Uvarint(r.B)
	if n <= 0 {
		r.Fail()
		return 0
	}
	r.B = r.B[n:]
	return v
}

// UvarintUpTo reads an unsigned varint that must not be above limit.
func (r *Reader) UvarintUpTo(limit uint64) uint64 {
	v := r.Uvarint()
	if v > limit {
		r.Fail()
		return 0
	}
	return v
}

// Uvarint32 reads an unsigned varint of Kafka's protocol: at most five bytes, with a value that
// fits an int32.
func (r *Reader) Uvarint32() int {
	v, n := binary.Uvarint(r.B)
	if n <= 0 || n > 5 || v > math.MaxInt32 {
		r.Fail()
		return 0
	}
	r.B = r.B[n:]
	return int(v)
}

// Tags reads the tagged fields that end a structure in Kafka's flexible versions
// (KIP-482), and passes the content of each to known, unless that is nil. The
// Reader that known gets is valid only during that call.
func (r *Reader) Tags(known func(tag int, content *Reader)) {
	var c *Reader // It escapes to the heap, so all fields share one, and a structure without fields needs none.
	for n := r.Uvarint32(); n > 0 && !r.Bad; n-- {
		tag := r.Uvarint32()
		content := r.Take(r.Uvarint32())
		if known != nil && !r.Bad {
			if c == nil {
				c = new(Reader)
			}
			*c = Reader{B: content}
			known(tag, c)
			if c.Bad {
				r.Fail()
			}
		}
	}
}

// Varint reads a signed (zigzag) varint.
func (r *Reader) Varint() int64 {
	v, n := binary.Varint(r.B)
	if n <= 0 {
		r.Fail()
		return 0
	}
	r.B = r.B[n:]
	return v
}

// Bytes reads a length as a varint and that many bytes.
func (r *Reader) Bytes() []byte { return r.BytesUpTo(math.MaxInt) }

// BytesUpTo reads the same as Bytes, but at most limit bytes.
func (r *Reader) BytesUpTo(limit int) []byte {
	return r.Take(int(r.UvarintUpTo(uint64(limit))))
}

// Text reads the same as Bytes and returns a string.
func (r *Reader) Text() string { return string(r.Bytes()) }

// Elements checks the length n of a list whose elements have at least size bytes each, so that a
// caller can allocate memory for them.
func (r *Reader) Elements(n uint64, size int) int {
	if n > uint64(len(r.B)/size) {
		r.Fail()
		return 0
	}
	return int(n)
}

// Whole tells whether all fields were valid and no bytes remain.
func (r *Reader) Whole() bool { return !r.Bad && len(r.B) == 0 }

// AppendBytes appends s as Bytes and Text read it.
func AppendBytes[T ~string | ~[]byte](b []byte, s T) []byte {
	return append(binary.AppendUvarint(b, uint64(len(s))), s...)
}
