// SPDX-License-Identifier: Apache-2.0

package schema

import (
	"encoding/binary"
)

// A packed row is a row that waits for its commit. The form never outlives a process. A value is
// its Form followed by its content. A struct lists only the fields that are not null, each after its
// position plus one, and ends with 0. So a packed row stays readable when Evolve adds columns.

// Pack appends a row that Check has accepted, in the order of the columns.
func (b *Binding) Pack(dst []byte, row []Value) []byte {
	for i := range b.Parts {
		if v := b.Parts[i].In(row); v.form != NullForm {
			dst = b.Parts[i].packValue(binary.AppendUvarint(dst, uint64(i+1)), v)
		}
	}
	return append(dst, 0)
}

func (b *Binding) packValue(dst []byte, v *Value) []byte {
	dst = append(dst, byte(v.form))
	switch {
	case v.form == NullForm:
		return dst
	case v.form == BytesForm:
		return append(binary.AppendUvarint(dst, uint64(len(v.text))), v.text...)
	case v.form != NestedForm:
		return binary.AppendUvarint(dst, v.bits)
	case b.column.Type.Kind == Struct:
		return b.Pack(dst, v.items)
	}

	dst = binary.AppendUvarint(dst, uint64(len(v.items)))
	for i := range v.items {
		dst = b.Parts[i%len(b.Parts)].packValue(dst, &v.items[i])
	}
	return dst
}

// Unpacker reads packed rows.
type Unpacker struct {
	// Rest has the rows that are not read yet. It must be exactly what Pack has written.
	Rest  []byte
	items []Value
}

// Next returns a row that is valid until the next call. columns are those with which the row was
// packed, or have evolved from them.
func (u *Unpacker) Next(columns []Field) []Value {
	u.items = u.items[:0]
	return u.fields(columns)
}

func (u *Unpacker) number() uint64 {
	n, length := binary.Uvarint(u.Rest)
	u.Rest = u.Rest[length:]
	return n
}

func (u *Unpacker) take(n int) []Value {
	start := len(u.items)
	u.items = append(u.items, make([]Value, n)...)
	return u.items[start:len(u.items):len(u.items)]
}

func (u *Unpacker) fields(fields []Field) []Value {
	items := u.take(len(fields))
	for i := u.number(); i > 0; i = u.number() {
		items[i-1] = u.value(&fields[i-1].Type)
	}
	return items
}

func (u *Unpacker) value(t *Type) Value {
	form := Form(u.number())
	switch {
	case form == NullForm:
		return Value{}
	case form == BytesForm:
		n := u.number()
		v := BytesValue(u.Rest[:n])
		u.Rest = u.Rest[n:]
		return v
	case form != NestedForm:
		return Value{form: form, bits: u.number()}
	case t.Kind == Struct:
		return NestedValue(u.fields(t.Fields))
	}

	items := u.take(int(u.number()))
	for i := range items {
		items[i] = u.value(&t.Fields[i%len(t.Fields)].Type)
	}
	return NestedValue(items)
}
