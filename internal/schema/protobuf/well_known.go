// SPDX-License-Identifier: Apache-2.0

package protobuf

import (
	"slices"
	"unicode/utf8"

	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/descriptorpb"
	"google.golang.org/protobuf/types/known/anypb"
	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/emptypb"
	"google.golang.org/protobuf/types/known/fieldmaskpb"
	"google.golang.org/protobuf/types/known/structpb"
	"google.golang.org/protobuf/types/known/timestamppb"
	"google.golang.org/protobuf/types/known/wrapperspb"
)

// AnyName is the full name of the message that contains another one together with the URL of its type.
const AnyName = "google.protobuf.Any"

// Form is how a message is written in JSON. Each form but Object and Redefined promises the standard fields, in their order.
type Form uint8

// The forms.
const (
	Object Form = iota
	Any
	Timestamp
	Duration
	FieldMask
	// Wrapper is written as its only field. Struct and ListValue have this form too.
	Wrapper
	// Dynamic is google.protobuf.Value, which is written as the member of its oneof.
	Dynamic
	// Redefined has the name of a well-known type with a form of its own, but other fields.
	Redefined
)

// standardOf returns the well-known type with a name, or nil.
func standardOf(name protoreflect.FullName) (protoreflect.MessageDescriptor, Form) {
	if name.Parent() != "google.protobuf" {
		return nil, Object
	}

	for file, form := range map[protoreflect.FileDescriptor]Form{
		anypb.File_google_protobuf_any_proto:              Any,
		timestamppb.File_google_protobuf_timestamp_proto:  Timestamp,
		durationpb.File_google_protobuf_duration_proto:    Duration,
		fieldmaskpb.File_google_protobuf_field_mask_proto: FieldMask,
		wrapperspb.File_google_protobuf_wrappers_proto:    Wrapper,
		structpb.File_google_protobuf_struct_proto:        Wrapper,
		emptypb.File_google_protobuf_empty_proto:          Object,
	} {
		if d := file.Messages().ByName(name.Name()); d != nil && d.Name() == "Value" {
			return d, Dynamic
		} else if d != nil {
			return d, form
		}
	}
	return nil, Object
}

// formOf compares the fields too, because a schema may define a message of any name.
func formOf(m *Message) (_ Form, unusual bool) {
	standard, form := standardOf(m.Descriptor.FullName())
	switch {
	case standard == nil:
		options, _ := m.Descriptor.Options().(*descriptorpb.MessageOptions)
		hasInvalidName := slices.ContainsFunc(m.Fields, func(f *Field) bool { return !utf8.ValidString(f.JSONName) })
		return Object, options.GetMessageSetWireFormat() || hasInvalidName
	case hasFieldsOf(m, standard):
		return form, false
	case form == Object:
		return Object, true
	}
	return Redefined, true
}

func hasFieldsOf(m *Message, standard protoreflect.MessageDescriptor) bool {
	return len(m.Fields) == standard.Fields().Len() && !slices.ContainsFunc(m.Fields, func(f *Field) bool {
		return shapeOf(f.Descriptor) != shapeOf(standard.Fields().Get(f.Index))
	})
}

// shape is what the encoding and the JSON of a well-known type's field depend on.
type shape struct {
	number          protoreflect.FieldNumber
	kind            protoreflect.Kind
	cardinality     protoreflect.Cardinality
	presence, isMap bool
	oneof, typeName protoreflect.FullName
}

func shapeOf(d protoreflect.FieldDescriptor) shape {
	s := shape{number: d.Number(), kind: d.Kind(), cardinality: d.Cardinality(), presence: d.HasPresence(), isMap: d.IsMap()}
	if d.ContainingOneof() != nil {
		s.oneof = d.ContainingOneof().FullName()
	}
	if d.Message() != nil {
		s.typeName = d.Message().FullName()
	}
	if d.Enum() != nil {
		s.typeName = d.Enum().FullName()
	}
	return s
}
