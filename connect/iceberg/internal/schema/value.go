// SPDX-License-Identifier: Apache-2.0

package schema

import (
	"math"
	"unsafe"
)

// Value is the content of a field. The zero value is null. Making a Value allocates and copies nothing, so it is valid
// only as long as what it was made from is unchanged. Its meaning comes from the type that describes the row.
type Value struct {
	form  Form
	bits  uint64
	text  string
	items []Value
}

// Form is how a Value is stored.
type Form uint8

// The forms.
const (
	NullForm Form = iota
	BoolForm
	IntegerForm
	FloatForm
	BytesForm
	NestedForm
)

// Form returns the form that values of a kind have.
func (k Kind) Form() Form {
	switch k {
	case Boolean:
		return BoolForm
	case Int, Long, Date, Time, Timestamp, TimestampTZ:
		return IntegerForm
	case Float, Double:
		return FloatForm
	case Struct, List, Map:
		return NestedForm
	}
	return BytesForm
}

// BoolValue returns a boolean.
func BoolValue(b bool) Value {
	if b {
		return Value{form: BoolForm, bits: 1}
	}
	return Value{form: BoolForm}
}

// IntValue returns an int, a long, a date in days since 1970, a time in microseconds since midnight, or a timestamp in
// microseconds since 1970.
func IntValue(n int64) Value { return Value{form: IntegerForm, bits: uint64(n)} }

// FloatValue returns a float or a double.
func FloatValue(f float64) Value { return Value{form: FloatForm, bits: math.Float64bits(f)} }

// StringValue returns a string.
func StringValue(s string) Value { return Value{form: BytesForm, text: s} }

// BytesValue returns a binary, a fixed, a uuid of 16 bytes, or a decimal's unscaled number in big-endian two's complement.
// A nil slice is empty, not null.
func BytesValue(b []byte) Value {
	return Value{form: BytesForm, text: unsafe.String(unsafe.SliceData(b), len(b))}
}

// NestedValue returns a struct with a value for each field, a list, or a map whose keys and values alternate.
func NestedValue(items []Value) Value { return Value{form: NestedForm, items: items} }

// Form returns how the value is stored.
func (v *Value) Form() Form { return v.form }

// IsNull tells whether the value is null.
func (v *Value) IsNull() bool { return v.form == NullForm }

// Bool returns what BoolValue got.
func (v *Value) Bool() bool { return v.bits != 0 }

// Int returns what IntValue got.
func (v *Value) Int() int64 { return int64(v.bits) }

// Float returns what FloatValue got.
func (v *Value) Float() float64 { return math.Float64frombits(v.bits) }

// Text returns what StringValue or BytesValue got.
func (v *Value) Text() string { return v.text }

// Bytes is Text as a slice, which must not be changed.
func (v *Value) Bytes() []byte { return unsafe.Slice(unsafe.StringData(v.text), len(v.text)) }

// Items returns what NestedValue got.
func (v *Value) Items() []Value { return v.items }

// At returns the value at positions that Find has returned. It is null if a struct on the way is.
func At(row []Value, positions []int) (v Value) {
	for _, i := range positions {
		if i >= len(row) {
			return Value{}
		}
		v = row[i]
		row = v.items
	}
	return v
}
