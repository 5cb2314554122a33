// SPDX-License-Identifier: Apache-2.0

package protodata

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/reflect/protoreflect"

	"gregor/connect"
	"gregor/internal/schema/protobuf"
	"gregor/internal/service/connect/convert/values"
)

// Append writes a struct or a map as a message. Fields are matched by name.
func (c *Codec) Append(dst []byte, v any) ([]byte, error) {
	e := encoder{dst, c.keepNull}
	err := e.message(c.root.message, v, 0)
	return e.out, err
}

type encoder struct {
	out      []byte
	keepNull bool
}

func mismatch(typ string, v any) error {
	return fmt.Errorf("the value (%s) does not fit Protobuf's %s", connect.TypeName(v), typ)
}

func (e *encoder) message(m *message, v any, depth int) error {
	if depth > values.MaxDepth {
		return values.ErrTooDeep
	}
	fields, err := e.fieldsOf(m, v)
	if err != nil {
		return err
	}
	for i, f := range m.fields {
		if f.member > 0 && fields[i] != nil && slices.ContainsFunc(fields[i-f.member:i], func(v any) bool { return v != nil }) {
			return fmt.Errorf("several fields of the oneof %s are set", f.Descriptor.ContainingOneof().Name())
		}
		if err := e.field(f, fields[i], depth+1); err != nil {
			return values.InField(f.Name, err)
		}
	}
	return nil
}

// fieldsOf returns one value for each field of the message.
func (e *encoder) fieldsOf(m *message, v any) ([]any, error) {
	if connect.KindOf(v) >= connect.KindMap {
		fields := make([]any, len(m.fields))
		err := e.collect(m, fields, v)
		return fields, err
	}
	fields := m.split(v)
	if fields == nil {
		return nil, mismatch(m.name, v)
	}
	return fields, nil
}

// collect puts the fields of v in the order of the message.
func (e *encoder) collect(m *message, fields []any, v any) (err error) {
	x, ok := v.(connect.Struct)
	if !ok {
		for _, entry := range values.Entries(v) {
			if err := e.assign(m, fields, values.Literal(entry.Key), entry.Value); err != nil {
				return err
			}
		}
		return nil
	}
	for i, member := range x.Values {
		f := x.Schema.Fields[i]
		if !f.Schema.Optional || (!e.keepNull && !isOneof(x.Schema)) {
			member = x.At(i)
		}
		switch {
		case isOneof(f.Schema):
			err = e.collect(m, fields, member)
		case i < len(fields) && m.fields[i].Name == f.Name:
			fields[i] = member
		default:
			err = e.assign(m, fields, f.Name, member)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// assign refuses to drop a field that has a value.
func (e *encoder) assign(m *message, fields []any, name string, v any) error {
	switch f := m.byName[values.Scrub(name)]; {
	case v == nil:
	case f != nil:
		fields[f.Index] = v
	case m.schema.Index(name) >= 0 && connect.KindOf(v) >= connect.KindMap:
		// The name is that of a oneof, whose members are fields of the message.
		return e.collect(m, fields, v)
	default:
		return fmt.Errorf("the Protobuf message %s has no field %q", m.name, name)
	}
	return nil
}

func (e *encoder) field(f *field, v any, depth int) error {
	list, isList := v.([]any)
	switch {
	case v == nil && f.IsRequired:
		return errRequired
	case v == nil:
		return nil
	case !f.IsRepeated:
		return e.element(f, v, depth)
	case f.readsAsMap && connect.KindOf(v) == connect.KindMap:
		for _, entry := range values.Entries(v) {
			list = append(list, connect.Struct{Schema: f.schema, Values: []any{entry.Key, entry.Value}})
		}
	case !isList:
		return mismatch("repeated field", v)
	case f.IsPacked && len(list) > 0:
		return e.delimited(f, func() error { return each(list, func(v any) error { return e.scalar(f, v) }) })
	}
	return each(list, func(v any) error { return e.element(f, v, depth) })
}

func each(list []any, write func(any) error) error {
	for _, v := range list {
		if v == nil {
			return errors.New("an array cannot hold null in Protobuf")
		}
		if err := write(v); err != nil {
			return err
		}
	}
	return nil
}

func (e *encoder) delimited(f *field, write func() error) error {
	e.out = protowire.AppendTag(e.out, f.Number, protowire.BytesType)
	start := len(e.out)
	err := write()
	e.out = protobuf.InsertLength(e.out, start)
	return err
}

func (e *encoder) element(f *field, v any, depth int) error {
	if f.Kind == protoreflect.MessageKind {
		return e.delimited(f, func() error { return e.message(f.message, v, depth) })
	}
	before := len(e.out)
	e.out = protowire.AppendTag(e.out, f.Number, f.WireType)
	if f.Kind == protoreflect.GroupKind {
		err := e.message(f.message, v, depth)
		e.out = protowire.AppendTag(e.out, f.Number, protowire.EndGroupType)
		return err
	}
	start := len(e.out)
	err := e.scalar(f, v)
	e.out = f.OmitZero(e.out, before, start)
	return err
}

func (e *encoder) scalar(f *field, v any) error {
	if text, ok := v.(string); ok && f.Kind == protoreflect.StringKind {
		if !utf8.ValidString(text) {
			text = strings.ToValidUTF8(text, "\ufffd")
		}
		e.out = protowire.AppendString(e.out, text)
		return nil
	}
	if b, ok := v.([]byte); ok && f.Kind == protoreflect.BytesKind {
		e.out = protowire.AppendBytes(e.out, b)
		return nil
	}
	bits, ok := f.bits(v)
	if !ok || f.WireType == protowire.BytesType {
		return mismatch(f.Kind.String(), v)
	}
	e.out = f.AppendBits(e.out, bits)
	return nil
}

func (f *field) bits(v any) (uint64, bool) {
	n, ok := values.Int(v)
	switch f.Kind {
	case protoreflect.BoolKind:
		b, ok := v.(bool)
		return protowire.EncodeBool(b), ok
	case protoreflect.FloatKind:
		x, ok := values.Float32(v)
		return uint64(math.Float32bits(x)), ok
	case protoreflect.DoubleKind:
		x, ok := values.Float(v)
		return math.Float64bits(x), ok
	case protoreflect.EnumKind:
		if number, ok := f.Enum.Numbers[values.Literal(v)]; ok {
			return uint64(number), true
		}
		n, err := strconv.ParseInt(values.Literal(v), 10, 32)
		return uint64(n), err == nil
	case protoreflect.Uint32Kind, protoreflect.Fixed32Kind:
		ok = ok && int64(uint32(n)) == n
	case protoreflect.Int32Kind, protoreflect.Sint32Kind, protoreflect.Sfixed32Kind:
		ok = ok && int64(int32(n)) == n
	}
	return f.Bits(n), ok
}
