// SPDX-License-Identifier: Apache-2.0

package schema

import (
	"errors"
	"fmt"
	"slices"
	"unicode/utf8"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/reflect/protoreflect"
)

// messageLayout has what validation needs of a message's descriptor, whose methods are slow.
type messageLayout struct {
	fields   map[protowire.Number]*fieldLayout
	required []*fieldLayout
}

type fieldLayout struct {
	name     string
	wireType protowire.Type
	packable bool
	text     bool // must be UTF-8
	required int  // index in messageLayout.required, or -1
	message  *messageLayout
}

func (c *protobufCodec) addLayouts(messages protoreflect.MessageDescriptors) {
	for message := range each(messages) {
		c.addLayout(message)
		c.addLayouts(message.Messages())
	}
}

func (c *protobufCodec) addLayout(message protoreflect.MessageDescriptor) *messageLayout {
	if m := c.layouts[message.FullName()]; m != nil {
		return m
	}
	m := &messageLayout{fields: map[protowire.Number]*fieldLayout{}}
	c.layouts[message.FullName()] = m
	for field := range each(message.Fields()) {
		f := &fieldLayout{name: string(field.Name()), wireType: wireTypeOf(field.Kind()), required: -1}
		f.packable = field.IsList() && field.Message() == nil && f.wireType != protowire.BytesType
		f.text = field.Kind() == protoreflect.StringKind && field.Syntax() != protoreflect.Proto2
		if field.Message() != nil {
			f.message = c.addLayout(field.Message())
		}
		if field.Cardinality() == protoreflect.Required {
			f.required, m.required = len(m.required), append(m.required, f)
		}
		m.fields[field.Number()] = f
	}
	return m
}

func wireTypeOf(kind protoreflect.Kind) protowire.Type {
	switch kind {
	case protoreflect.StringKind, protoreflect.BytesKind, protoreflect.MessageKind:
		return protowire.BytesType
	case protoreflect.Fixed32Kind, protoreflect.Sfixed32Kind, protoreflect.FloatKind:
		return protowire.Fixed32Type
	case protoreflect.Fixed64Kind, protoreflect.Sfixed64Kind, protoreflect.DoubleKind:
		return protowire.Fixed64Type
	case protoreflect.GroupKind:
		return protowire.StartGroupType
	}
	return protowire.VarintType
}

func (c *protobufCodec) validate(payload []byte, indexes []int) error {
	message, err := c.message(indexes)
	if err != nil {
		return err
	}
	return c.layouts[message.FullName()].validate(payload, 0)
}

// validate accepts unknown fields, as every Protobuf reader does.
func (m *messageLayout) validate(b []byte, depth int) error {
	if depth > maxDepth {
		return errTooDeep
	}
	present := make([]bool, len(m.required))
	for len(b) > 0 {
		number, wireType, tagSize := protowire.ConsumeTag(b)
		if tagSize < 0 || number > protowire.MaxValidNumber {
			return errors.New("invalid field tag")
		}
		b = b[tagSize:]
		size := protowire.ConsumeFieldValue(number, wireType, b)
		if size < 0 {
			return fmt.Errorf("field %d is truncated or malformed", number)
		}
		if f := m.fields[number]; f != nil {
			if err := f.validate(number, wireType, b[:size], depth); err != nil {
				return inside(f.name, err)
			}
			if f.required >= 0 {
				present[f.required] = true
			}
		}
		b = b[size:]
	}
	if i := slices.Index(present, false); i >= 0 {
		return fmt.Errorf("the required field %q is missing", m.required[i].name)
	}
	return nil
}

func (f *fieldLayout) validate(number protowire.Number, wireType protowire.Type, b []byte, depth int) error {
	switch wireType {
	case protowire.BytesType:
		b, _ = protowire.ConsumeBytes(b)
	case protowire.StartGroupType:
		b, _ = protowire.ConsumeGroup(number, b)
	}
	switch {
	case f.packable && wireType == protowire.BytesType:
		for len(b) > 0 {
			size := protowire.ConsumeFieldValue(number, f.wireType, b)
			if size < 0 {
				return errTruncated
			}
			b = b[size:]
		}
	case wireType != f.wireType:
		return fmt.Errorf("expected wire type %d, found %d", f.wireType, wireType)
	case f.text && !utf8.Valid(b):
		return errNotUTF8
	case f.message != nil:
		return f.message.validate(b, depth+1)
	}
	return nil
}
