// SPDX-License-Identifier: Apache-2.0

package avro

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"
)

// ErrTruncated is the error for a value that continues beyond the data.
var ErrTruncated = errors.New("the Avro data ends too early")

// Reader reads the primitives of the binary encoding without allocating.
//
// It keeps its first error. From then on Rest is empty and every read returns zero, so callers need to
// check Err only where they loop or recurse.
type Reader struct {
	Rest []byte
	Err  error
}

// Fail records an error, unless there is one already.
func (r *Reader) Fail(err error) {
	r.Rest = nil
	if r.Err == nil {
		r.Err = err
	}
}

// Long reads an int or a long.
func (r *Reader) Long() int64 {
	v, size := binary.Varint(r.Rest)
	switch {
	case size == 0:
		r.Fail(ErrTruncated)
	case size < 0:
		r.Fail(errors.New("a number has more than 64 bits"))
	default:
		r.Rest = r.Rest[size:]
	}
	return v
}

// Fixed reads size bytes. The result is a part of the data.
func (r *Reader) Fixed(size int64) (b []byte) {
	switch {
	case size < 0:
		r.Fail(errors.New("a length is negative"))
	case size > int64(len(r.Rest)):
		r.Fail(ErrTruncated)
	default:
		b, r.Rest = r.Rest[:size], r.Rest[size:]
	}
	return b
}

// Bytes reads bytes or a string. The result is a part of the data.
func (r *Reader) Bytes() []byte { return r.Fixed(r.Long()) }

// Byte reads the byte of a boolean.
func (r *Reader) Byte() byte {
	if b := r.Fixed(1); b != nil {
		return b[0]
	}
	return 0
}

// Float reads a float.
func (r *Reader) Float() float32 {
	if b := r.Fixed(4); b != nil {
		return math.Float32frombits(binary.LittleEndian.Uint32(b))
	}
	return 0
}

// Double reads a double.
func (r *Reader) Double() float64 {
	if b := r.Fixed(8); b != nil {
		return math.Float64frombits(binary.LittleEndian.Uint64(b))
	}
	return 0
}

// Index reads which symbol of an enum, or which branch of a union, a value has.
func (r *Reader) Index(t *Type) (index int, ok bool) {
	i := r.Long()
	if i < 0 || i >= int64(len(t.Symbols)+len(t.Branches)) {
		r.Fail(fmt.Errorf("the %s has no index %d", t.Kind, i))
	}
	return int(i), r.Err == nil
}

// Block reads the head of a block of an array or a map. A count of 0 ends the blocks. size is that of the
// items in bytes; a writer need not declare it.
func (r *Reader) Block() (count, size int64, declared bool) {
	count = r.Long()
	if count >= 0 {
		return count, 0, false
	}
	if count == math.MinInt64 {
		r.Fail(errors.New("a block has too many items"))
		return 0, 0, false
	}
	return -count, r.Long(), true
}
