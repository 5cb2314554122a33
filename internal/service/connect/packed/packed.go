// SPDX-License-Identifier: Apache-2.0

// Package packed lets a source pass many values in one record, without an allocation for each.
// The runtime allows that where no transform or converter would change them.
package packed

import (
	"iter"

	"gregor/connect"
)

// Source is a connect.SourceTask that can pack values.
type Source interface {
	// Pack allows Read to return strings or bytes, whichever kind says, as *Values.
	Pack(kind connect.Kind)
}

// Values is the value of a record that stands for one or more records without keys and headers.
// The record's position is that of the last. The next Read may reuse the memory.
type Values struct {
	data    []byte
	sizes   []int32
	longest int
}

// Of returns the values of a record, or nil if it is an ordinary one.
func Of(r *connect.Record) *Values {
	v, _ := r.Value.Value.(*Values)
	return v
}

// Len returns the number of values.
func (v *Values) Len() int { return len(v.sizes) }

// Sample returns as many bytes as the longest value has.
func (v *Values) Sample() []byte { return v.data[:v.longest] }

// All yields the values, none of which is nil.
func (v *Values) All() iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		rest := v.data
		for _, size := range v.sizes {
			if !yield(rest[:size]) {
				return
			}
			rest = rest[size:]
		}
	}
}

// Count returns how many records these stand for.
func Count(records []connect.Record) int {
	n := len(records)
	for i := range records {
		if v := Of(&records[i]); v != nil {
			n += v.Len() - 1
		}
	}
	return n
}

// Unpack returns the records that these stand for, with memory of their own.
func Unpack(records []connect.Record) []connect.Record {
	all := make([]connect.Record, 0, Count(records))
	for _, r := range records {
		v, position := Of(&r), r.Position
		if v == nil {
			all = append(all, r)
			continue
		}
		for value := range v.All() {
			r.Position = nil
			if r.Value.Schema.Kind == connect.KindString {
				r.Value.Value = string(value)
			} else {
				r.Value.Value = append([]byte{}, value...)
			}
			all = append(all, r)
		}
		all[len(all)-1].Position = position
	}
	return all
}

// Buffer is the memory of the values of one Read.
type Buffer struct {
	all                     Values
	takenBytes, takenValues int
}

// NewBuffer returns an empty buffer.
func NewBuffer() *Buffer { return &Buffer{all: Values{data: []byte{}}} }

// Reset invalidates all values.
func (b *Buffer) Reset() { *b = Buffer{all: Values{data: b.all.data[:0], sizes: b.all.sizes[:0]}} }

// Add copies a value.
func (b *Buffer) Add(value string) {
	b.all.data = append(b.all.data, value...)
	b.all.sizes = append(b.all.sizes, int32(len(value)))
	b.all.longest = max(b.all.longest, len(value))
}

// Take returns the values since the last call, or nil if there are none.
func (b *Buffer) Take() *Values {
	if b.takenValues == b.all.Len() {
		return nil
	}
	v := &Values{b.all.data[b.takenBytes:], b.all.sizes[b.takenValues:], b.all.longest}
	b.takenBytes = len(b.all.data)
	b.takenValues = b.all.Len()
	b.all.longest = 0
	return v
}
