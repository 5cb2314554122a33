// SPDX-License-Identifier: Apache-2.0

package protobuf

import (
	"encoding/binary"
	"fmt"
	"slices"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/reflect/protoreflect"
)

// Tag precedes a value on the wire.
type Tag struct {
	Number protowire.Number
	Type   protowire.Type
}

// Value is one value on the wire: a number in Bits, or the content of a string, bytes or a message in Data.
type Value struct {
	Bits uint64
	Data []byte

	// next is the position in Decoder.values of the field's next occurrence, or 0.
	next int32
	// isPacked is set if Data has the numbers of a repeated field.
	isPacked bool
}

// Next reads the first field of b, which is not empty, into v, and returns its tag and the bytes after it.
func (v *Value) Next(b []byte) (tag Tag, rest []byte, err error) {
	// The tags of the fields 1 to 15 have one byte.
	n := 1
	tag = Tag{protowire.Number(b[0] >> 3), protowire.Type(b[0] & 7)}
	if tag.Number == 0 || tag.Number > 15 {
		tag.Number, tag.Type, n = protowire.ConsumeTag(b)
	}
	if n < 0 {
		return Tag{}, nil, malformed(n)
	}

	rest, err = v.read(tag, b[n:])
	return tag, rest, err
}

func (v *Value) read(tag Tag, b []byte) (rest []byte, err error) {
	*v = Value{}
	var n int
	switch tag.Type {
	case protowire.VarintType:
		v.Bits, n = protowire.ConsumeVarint(b)
	case protowire.Fixed64Type:
		v.Bits, n = protowire.ConsumeFixed64(b)
	case protowire.Fixed32Type:
		bits, size := protowire.ConsumeFixed32(b)
		v.Bits, n = uint64(bits), size
	case protowire.BytesType:
		v.Data, n = protowire.ConsumeBytes(b)
	case protowire.StartGroupType:
		v.Data, n = protowire.ConsumeGroup(tag.Number, b)
	default:
		n = protowire.ConsumeFieldValue(tag.Number, tag.Type, b)
	}
	if n < 0 {
		return nil, malformed(n)
	}
	return b[n:], nil
}

func malformed(code int) error {
	return fmt.Errorf("invalid Protobuf data: %w", protowire.ParseError(code))
}

// Int returns the value of an integer, an enum or a bool. A field of 32 bits drops the others, and
// the result for an unsigned field of 64 bits has the same bits as its value.
func (f *Field) Int(bits uint64) int64 {
	switch f.Kind {
	case protoreflect.Int32Kind, protoreflect.Sfixed32Kind, protoreflect.EnumKind:
		return int64(int32(bits))
	case protoreflect.Uint32Kind:
		return int64(uint32(bits))
	case protoreflect.Sint32Kind:
		return protowire.DecodeZigZag(uint64(uint32(bits)))
	case protoreflect.Sint64Kind:
		return protowire.DecodeZigZag(bits)
	case protoreflect.BoolKind:
		return int64(min(bits, 1))
	}
	return int64(bits)
}

// Bits is the inverse of Int.
func (f *Field) Bits(n int64) uint64 {
	if f.Kind == protoreflect.Sint32Kind || f.Kind == protoreflect.Sint64Kind {
		return protowire.EncodeZigZag(n)
	}
	return uint64(n)
}

// IsUnsigned reports whether a field is an integer without a sign.
func (f *Field) IsUnsigned() bool {
	return f.Kind == protoreflect.Uint32Kind || f.Kind == protoreflect.Fixed32Kind ||
		f.Kind == protoreflect.Uint64Kind || f.Kind == protoreflect.Fixed64Kind
}

// BitSize returns 32 or 64 for a number or an enum.
func (f *Field) BitSize() int {
	is64 := f.WireType == protowire.Fixed64Type ||
		f.Kind == protoreflect.Int64Kind || f.Kind == protoreflect.Sint64Kind || f.Kind == protoreflect.Uint64Kind
	if is64 {
		return 64
	}
	return 32
}

// AppendBits appends a number of the field, without a tag.
func (f *Field) AppendBits(dst []byte, bits uint64) []byte {
	switch f.WireType {
	case protowire.Fixed32Type:
		return protowire.AppendFixed32(dst, uint32(bits))
	case protowire.Fixed64Type:
		return protowire.AppendFixed64(dst, bits)
	}
	return protowire.AppendVarint(dst, bits)
}

// OmitZero takes b that ends with a field's tag at start, and its value at valueStart. It removes both if the field
// has no presence and the value is zero or empty, so that a key has the bytes that other producers give it.
func (f *Field) OmitZero(b []byte, start, valueStart int) []byte {
	if f.HasPresence || f.IsRepeated || slices.ContainsFunc(b[valueStart:], func(c byte) bool { return c != 0 }) {
		return b
	}
	return b[:start]
}

// InsertLength puts the length of b[start:] before those bytes.
func InsertLength(b []byte, start int) []byte {
	var length [binary.MaxVarintLen64]byte
	n := binary.PutUvarint(length[:], uint64(len(b)-start))
	b = append(b, length[:n]...)
	copy(b[start+n:], b[start:])
	copy(b[start:], length[:n])
	return b
}
