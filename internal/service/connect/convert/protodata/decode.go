// SPDX-License-Identifier: Apache-2.0

package protodata

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/reflect/protoreflect"

	"gregor/connect"
	"gregor/internal/service/connect/convert/values"
)

// Decode reads a message. Its schema may contain itself.
func (c *Codec) Decode(b []byte) (connect.Data, error) {
	d := decoder{budget: 1_000_000 + 16*len(b)}
	v, err := d.message(c.root, b, 0)
	return connect.Data{Schema: c.root.schema, Value: v}, err
}

// A record is one field on the wire.
type record struct {
	number protowire.Number
	typ    protowire.Type
	bits   uint64
	data   []byte
}

func nextRecord(b []byte) (r record, rest []byte, err error) {
	var n int
	r.number, r.typ, n = protowire.ConsumeTag(b)
	if n < 0 {
		return r, nil, malformed(n)
	}
	rest, err = r.readValue(b[n:])
	return r, rest, err
}

func malformed(code int) error {
	return fmt.Errorf("invalid Protobuf data: %w", protowire.ParseError(code))
}

func (r *record) readValue(b []byte) (rest []byte, err error) {
	var n int
	switch r.typ {
	case protowire.VarintType:
		r.bits, n = protowire.ConsumeVarint(b)
	case protowire.Fixed64Type:
		r.bits, n = protowire.ConsumeFixed64(b)
	case protowire.Fixed32Type:
		bits, size := protowire.ConsumeFixed32(b)
		r.bits, n = uint64(bits), size
	case protowire.BytesType:
		r.data, n = protowire.ConsumeBytes(b)
	case protowire.StartGroupType:
		r.data, n = protowire.ConsumeGroup(r.number, b)
	default:
		n = protowire.ConsumeFieldValue(r.number, r.typ, b)
	}
	if n < 0 {
		return nil, malformed(n)
	}
	return b[n:], nil
}

func (f *field) wireType() protowire.Type {
	switch f.kind {
	case protoreflect.Fixed32Kind, protoreflect.Sfixed32Kind, protoreflect.FloatKind:
		return protowire.Fixed32Type
	case protoreflect.Fixed64Kind, protoreflect.Sfixed64Kind, protoreflect.DoubleKind:
		return protowire.Fixed64Type
	case protoreflect.StringKind, protoreflect.BytesKind, protoreflect.MessageKind:
		return protowire.BytesType
	case protoreflect.GroupKind:
		return protowire.StartGroupType
	}
	return protowire.VarintType
}

type decoder struct {
	budget int // of fields, since two bytes can stand for a message with thousands
}

// partial holds the bytes of a nested message, which may come in several parts.
type partial []byte

func (d *decoder) message(f *field, b []byte, depth int) (any, error) {
	m := f.message
	if depth > values.MaxDepth {
		return nil, values.ErrTooDeep
	}
	d.budget -= len(m.fields)
	if d.budget < 0 {
		return nil, errors.New("the Protobuf data has too many fields for its size")
	}
	fields, err := d.fields(m, b, depth+1)
	switch {
	case err != nil:
		return nil, err
	case f.schema.Kind != connect.KindStruct:
		return m.join(fields)
	case m.hasOneof:
		fields = m.nestOneofs(fields)
	}
	return connect.Struct{Schema: f.schema, Values: fields}, nil
}

func (d *decoder) fields(m *message, b []byte, depth int) (fields []any, err error) {
	fields = make([]any, len(m.fields))
	for len(b) > 0 {
		var r record
		if r, b, err = nextRecord(b); err != nil {
			return nil, err
		}
		f := m.byNumber[r.number]
		if f == nil {
			continue
		}
		v, err := d.merge(f, fields[f.index], r, depth)
		if err != nil {
			return nil, values.InField(f.name, err)
		}
		// The last member of a oneof wins. Its members are declared in a row.
		if f.member >= 0 {
			clear(fields[f.index-f.member:][:f.ContainingOneof().Fields().Len()])
		}
		fields[f.index] = v
	}
	for i, f := range m.fields {
		if fields[i], err = d.finish(f, fields[i], depth); err != nil {
			return nil, values.InField(f.name, err)
		}
	}
	return fields, nil
}

// merge adds a record to what was read of its field before.
func (d *decoder) merge(f *field, before any, r record, depth int) (v any, err error) {
	list, _ := before.([]any)
	switch {
	case r.typ != f.wireType() && f.repeated && f.message == nil && r.typ == protowire.BytesType:
		return f.unpack(list, r.data)
	case r.typ != f.wireType():
		return nil, fmt.Errorf("wire type %d does not fit %s", r.typ, f.kind)
	case f.message == nil:
		v, err = f.scalar(r.bits, r.data)
	case f.repeated:
		v, err = d.message(f, r.data, depth)
	case before == nil:
		v = partial(slices.Clip(r.data))
	default:
		parts, _ := before.(partial)
		parts = append(parts, r.data...)
		v = parts
	}
	if f.repeated {
		return append(list, v), err
	}
	return v, err
}

func (f *field) unpack(list []any, b []byte) (_ []any, err error) {
	r := record{typ: f.wireType()}
	for len(b) > 0 {
		if b, err = r.readValue(b); err != nil {
			return nil, err
		}
		v, err := f.scalar(r.bits, nil)
		if err != nil {
			return nil, err
		}
		list = append(list, v)
	}
	return list, nil
}

var errRequired = errors.New("it is required")

func (d *decoder) finish(f *field, v any, depth int) (any, error) {
	if b, ok := v.(partial); ok {
		return d.message(f, b, depth)
	}
	switch list, _ := v.([]any); {
	case f.isMap:
		entries := make(connect.Map, len(list))
		for i, e := range list {
			pair, _ := e.(connect.Struct)
			entries[i] = connect.MapEntry{Key: pair.Values[0], Value: pair.Values[1]}
		}
		return values.FromEntries(&connect.Schema{Key: f.schema.Fields[0].Schema}, entries), nil
	case v != nil:
		return v, nil
	case f.repeated:
		return []any{}, nil
	case f.message != nil && f.ContainingMessage().IsMapEntry():
		// A map has no absent values.
		return d.message(f, nil, depth)
	case f.required:
		return nil, errRequired
	}
	return f.zero, nil
}

func (m *message) nestOneofs(fields []any) []any {
	nested := make([]any, len(m.schema.Fields))
	for i, f := range m.fields {
		if f.member < 0 {
			nested[f.slot] = fields[i]
		} else if fields[i] != nil {
			oneof := connect.NewStruct(m.schema.Fields[f.slot].Schema)
			oneof.Values[f.member], nested[f.slot] = fields[i], oneof
		}
	}
	return nested
}

func (f *field) scalar(bits uint64, data []byte) (any, error) {
	n := int64(bits)
	switch f.kind {
	case protoreflect.StringKind:
		return string(data), nil
	case protoreflect.BytesKind:
		return append([]byte{}, data...), nil
	case protoreflect.BoolKind:
		return bits != 0, nil
	case protoreflect.FloatKind:
		return math.Float32frombits(uint32(bits)), nil
	case protoreflect.DoubleKind:
		return math.Float64frombits(bits), nil
	case protoreflect.EnumKind:
		return f.enum(protoreflect.EnumNumber(bits)), nil
	case protoreflect.Sint32Kind, protoreflect.Sint64Kind:
		n = protowire.DecodeZigZag(bits)
	case protoreflect.Int32Kind, protoreflect.Sfixed32Kind:
		n = int64(int32(bits))
	case protoreflect.Uint32Kind:
		n = int64(uint32(bits))
	}
	return values.Narrow(n, f.schema.Kind)
}

// enum returns the digits of a number that has no name.
func (f *field) enum(n protoreflect.EnumNumber) any {
	if f.schema.Kind == connect.KindInt32 {
		return int32(n)
	}
	if v := f.Enum().Values().ByNumber(n); v != nil {
		return string(v.Name())
	}
	return strconv.Itoa(int(n))
}
