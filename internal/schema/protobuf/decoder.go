// SPDX-License-Identifier: Apache-2.0

// The fields of a message may come in any order and any number of times. The last number or string wins, as does
// the last member of a oneof. The occurrences of a repeated field are joined, whether they are packed or not, and
// those of a nested message are merged. So no field is known before the message's end.
//
// The decoder therefore reads one level of a message at a time, and links the occurrences that count into a list for
// each field. For example, the fields a=1, list=7, a=2, list=[8,9] leave the lists a: 2, and list: 7, [8,9]. Strings
// and nested messages stay in the payload until the caller asks for them, so nothing is copied.

package protobuf

import (
	"slices"
	"sync"

	"google.golang.org/protobuf/encoding/protowire"
)

// Decoder reads the messages of one payload. Its memory is a stack: releasing a message also releases all that were read after it.
type Decoder struct {
	// Skipped has the tags that the last Read has found no field for, or a field of another wire type.
	Skipped []Tag
	// Replaced is set once an occurrence has replaced another one, which is then never looked into.
	Replaced bool

	// values has the occurrences. The first is unused, so that position 0 can stand for none.
	values []Value
	// lists has one element for each field of a message, and then one for each oneof.
	lists []list
}

// list has the positions of a field's first and last occurrences. For a oneof, first is the index of its member plus one.
type list struct{ first, last int32 }

// maxPooled bounds the elements that a decoder keeps room for after Close.
const maxPooled = 1 << 14

var decoders = sync.Pool{New: func() any { return &Decoder{values: make([]Value, 1, 64)} }}

// NewDecoder returns a decoder, which the caller must close.
func NewDecoder() *Decoder { return decoders.Get().(*Decoder) }

// Close ends the use of the decoder and of all its Fields.
func (d *Decoder) Close() {
	Fields{d: d, values: 1}.Release()
	d.Replaced = false
	if max(cap(d.values), cap(d.lists), cap(d.Skipped)) <= maxPooled {
		decoders.Put(d)
	}
}

// Fields are those of one message.
type Fields struct {
	d *Decoder
	// lists and values are the positions at which the message's own begin in the decoder.
	lists, values int
}

// Read reads a message. The value is one of Get or Each, or else has a whole payload as its Data.
func (d *Decoder) Read(m *Message, v Value) (Fields, error) {
	fields := Fields{d, len(d.lists), len(d.values)}
	count := len(m.Fields) + m.oneofs
	d.lists = slices.Grow(d.lists, count)[:fields.lists+count]
	clear(d.lists[fields.lists:])
	d.Skipped = d.Skipped[:0]

	for {
		if err := d.readPart(m, d.lists[fields.lists:], v.Data); err != nil || v.next == 0 {
			return fields, err
		}
		v = d.values[v.next]
	}
}

func (d *Decoder) readPart(m *Message, lists []list, b []byte) (err error) {
	var v Value
	for len(b) > 0 {
		var tag Tag
		if tag, b, err = v.Next(b); err != nil {
			return err
		}

		f := m.ByNumber(tag.Number)
		switch {
		case f != nil && tag.Type == f.WireType:
		case f == nil || tag.Type != protowire.BytesType || !f.CanPack():
			d.Skipped = append(d.Skipped, tag)
			continue
		case len(v.Data) == 0:
			continue
		default:
			v.isPacked = true
		}

		if f.Oneof >= 0 {
			d.choose(lists, &lists[len(m.Fields)+f.Oneof], f)
		}
		d.add(&lists[f.Index], f, &v)
	}
	return nil
}

// choose makes a field the member of its oneof.
func (d *Decoder) choose(lists []list, oneof *list, f *Field) {
	if previous := int(oneof.first) - 1; previous >= 0 && previous != f.Index {
		lists[previous], d.Replaced = list{}, true
	}
	oneof.first = int32(f.Index + 1)
}

func (d *Decoder) add(l *list, f *Field, v *Value) {
	position := int32(len(d.values))
	switch {
	case l.first == 0:
		l.first = position
	case f.IsRepeated || f.Message != nil:
		d.values[l.last].next = position
	default:
		d.values[l.first], d.Replaced = *v, true
		return
	}
	l.last = position
	d.values = append(d.values, *v)
}

// Release ends the use of the fields, and of all that were read after them.
func (s Fields) Release() {
	clear(s.d.values[s.values:]) // They point into the payload.
	s.d.values, s.d.lists = s.d.values[:s.values], s.d.lists[:s.lists]
}

// Has reports whether a field has a value on the wire.
func (s Fields) Has(f *Field) bool { return s.d.lists[s.lists+f.Index].first != 0 }

// Get returns the value of a field that is not repeated. That of an absent field is zero, empty, or the first of its enum.
func (s Fields) Get(f *Field) Value {
	position := s.d.lists[s.lists+f.Index].first
	if position == 0 && f.Enum != nil {
		return Value{Bits: uint64(f.Enum.First)}
	}
	return s.d.values[position]
}

// Each calls visit for the elements of a repeated field or the entries of a map, until the first error.
func (s Fields) Each(f *Field, visit func(Value) error) (err error) {
	for position := s.d.lists[s.lists+f.Index].first; position != 0 && err == nil; {
		v := s.d.values[position]
		position, v.next = v.next, 0
		if v.isPacked {
			err = f.Unpack(v.Data, visit)
		} else {
			err = visit(v)
		}
	}
	return err
}

// Unpack calls visit for the packed numbers of a field, until the first error.
func (f *Field) Unpack(b []byte, visit func(Value) error) (err error) {
	var v Value
	for len(b) > 0 {
		if b, err = v.read(Tag{f.Number, f.WireType}, b); err != nil {
			return err
		}
		if err := visit(v); err != nil {
			return err
		}
	}
	return nil
}

// Joined returns the occurrences of a message as one payload.
func (d *Decoder) Joined(v Value) []byte {
	payload := slices.Clip(v.Data)
	for v.next != 0 {
		v = d.values[v.next]
		payload = append(payload, v.Data...)
	}
	return payload
}
