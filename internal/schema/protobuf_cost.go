// SPDX-License-Identifier: Apache-2.0

package schema

import (
	"github.com/bufbuild/protocompile/linker"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/reflect/protoreflect"
)

// protobufBudget estimates the JSON of a payload before it is parsed. protojson cannot be stopped, and
// writes all fields of a message that takes two bytes. Malformed payloads are left to the parser.
type protobufBudget struct {
	left  int // bytes
	types linker.Resolver
}

func (s *protobufBudget) message(message protoreflect.MessageDescriptor, b []byte, depth int) {
	s.left -= slowValueCost
	if depth > maxDepth {
		s.left = -1
	}
	fields := message.Fields()
	for field := range each(fields) {
		s.left--
		// A field without presence is written even if it is absent.
		if !field.HasPresence() {
			s.left -= len(field.Name()) + len(`"":0`) + enumNameSize(field, 0)
		}
	}
	var content [3][]byte // of an Any: the type and the value, by field number
	for len(b) > 0 && s.left >= 0 {
		number, wireType, size := protowire.ConsumeField(b)
		if size < 0 {
			return
		}
		_, _, tagSize := protowire.ConsumeTag(b)
		value, field := b[tagSize:size], fields.ByNumber(number)
		b = b[size:]
		if wireType == protowire.BytesType {
			value, _ = protowire.ConsumeBytes(value)
		}
		if int(number) < len(content) {
			content[number] = value
		}
		if field == nil && message.ExtensionRanges().Has(number) {
			if extension, err := s.types.FindExtensionByNumber(message.FullName(), number); err == nil {
				field = extension.TypeDescriptor()
				s.left -= len(field.FullName())
			}
		}
		if field == nil || wireType == protowire.StartGroupType {
			s.left -= size
		}
		if field != nil {
			s.field(field, number, value, depth)
		}
	}
	if message.FullName() == "google.protobuf.Any" {
		if inner, err := s.types.FindMessageByURL(string(content[1])); err == nil {
			s.message(inner.Descriptor(), content[2], depth+1)
		}
	}
}

func (s *protobufBudget) field(field protoreflect.FieldDescriptor, number protowire.Number, b []byte, depth int) {
	if field.HasPresence() {
		s.left -= len(field.Name())
	}
	switch wireType := wireTypeOf(field.Kind()); {
	case field.Message() != nil:
		s.message(field.Message(), b, depth+1)
	case wireType == protowire.BytesType:
		s.left -= valueCost + len(b)
	default: // a number, or packed ones
		for len(b) > 0 && s.left >= 0 {
			size := protowire.ConsumeFieldValue(number, wireType, b)
			if size < 0 {
				return
			}
			n, _ := protowire.ConsumeVarint(b)
			s.left -= valueCost + enumNameSize(field, n)
			b = b[size:]
		}
	}
}

func enumNameSize(field protoreflect.FieldDescriptor, number uint64) int {
	if enum := field.Enum(); enum != nil {
		if value := enum.Values().ByNumber(protoreflect.EnumNumber(number)); value != nil {
			return len(value.Name())
		}
	}
	return 0
}
