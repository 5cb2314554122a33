// SPDX-License-Identifier: Apache-2.0

package schema

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/bufbuild/protocompile/linker"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/dynamicpb"

	"gregor/internal/base/jsontext"
)

// typeMember names the message of an object, as in the JSON of google.protobuf.Any.
const typeMember = "@type"

// maxUnknownFields bounds Hints.Unknown.
const maxUnknownFields = 10

func (c *protobufCodec) toJSON(payload []byte, indexes []int, style Style, limit int) (d Document, err error) {
	// The library panics if a map's entry repeats its key with another wire type, also inside an Any.
	defer func() {
		if cause := recover(); cause != nil {
			d, err = Document{}, fmt.Errorf("invalid Protobuf data: %v", cause)
		}
	}()

	descriptor, err := c.message(indexes)
	if err != nil {
		return d, err
	}

	message, types := dynamicpb.NewMessage(descriptor), linker.ResolverFromFile(c.file)
	budget := protobufBudget{limit, types}
	budget.message(descriptor, payload, 0)
	if budget.left < 0 {
		return d, errJSONLimit
	}
	if err := (proto.UnmarshalOptions{Resolver: types, RecursionLimit: maxDepth}).Unmarshal(payload, message); err != nil {
		return d, err
	}

	text, err := protojson.MarshalOptions{Resolver: types, UseProtoNames: style != TaggedUnions, EmitDefaultValues: true}.Marshal(message)
	if err != nil {
		return d, err
	}
	// Package protojson varies its spaces on purpose.
	if d.JSON, err = compactJSON(text); err != nil {
		return d, err
	}

	d.Message = c.messageHint(indexes)
	if style == Exact && d.Message != "" && c.hasRoomForType(descriptor) && c.fitsFirstMessage(d.JSON) {
		d.JSON = withTypeMember(d.JSON, d.Message)
	}
	if style != Plain {
		d.Unknown = appendUnknown(nil, nil, message, types)
		slices.Sort(d.Unknown)
	}
	return d, nil
}

// MessageHint returns Hints.Message for the payloads that have some indexes.
func (s *Schema) MessageHint(indexes []int) string {
	if c, ok := s.codec.(*protobufCodec); ok {
		return c.messageHint(indexes)
	}
	return ""
}

func (c *protobufCodec) messageHint(indexes []int) string {
	if name := c.name(indexes); name != c.name(nil) {
		return name
	}
	return ""
}

// hasRoomForType reports whether the JSON of a message is an object in which typeMember can mean nothing else.
func (c *protobufCodec) hasRoomForType(message protoreflect.MessageDescriptor) bool {
	return c.file.Package() != "google.protobuf" && message.Fields().ByJSONName(typeMember) == nil
}

// fitsFirstMessage reports whether JSON that names no message would be accepted, and so become the first one.
func (c *protobufCodec) fitsFirstMessage(text []byte) bool {
	first := dynamicpb.NewMessage(c.file.Messages().Get(0))
	return protojson.UnmarshalOptions{Resolver: linker.ResolverFromFile(c.file)}.Unmarshal(text, first) == nil
}

func withTypeMember(object []byte, name string) []byte {
	out := jsontext.AppendQuoted([]byte(`{"`+typeMember+`":`), name)
	if string(object) != "{}" {
		out = append(out, ',')
	}
	return append(out, object[1:]...)
}

// cutTypeMember returns valid JSON without its typeMember, and the name that this has, if any.
func cutTypeMember(text []byte) (rest []byte, name string) {
	text = []byte(strings.TrimSpace(string(text)))
	rest = []byte{'{'}
	for member, value := range jsontext.Items(text) {
		if string(jsontext.Unquote(member)) == typeMember && value[0] == '"' {
			url := string(jsontext.Unquote(value))
			name = url[strings.LastIndexByte(url, '/')+1:]
			continue
		}
		if len(rest) > 1 {
			rest = append(rest, ',')
		}
		rest = append(append(append(rest, member...), ':'), value...)
	}
	return append(rest, '}'), name
}

// appendUnknown adds the fields of a message that its descriptor lacks. path has the names of the fields that lead to it.
func appendUnknown(found, path []string, m protoreflect.Message, types linker.Resolver) []string {
	for b := m.GetUnknown(); len(b) > 0 && len(found) < maxUnknownFields; {
		number, _, size := protowire.ConsumeField(b)
		if size < 0 {
			break
		}
		if name := strings.Join(append(path, strconv.Itoa(int(number))), "."); !slices.Contains(found, name) {
			found = append(found, name)
		}
		b = b[size:]
	}

	if packed := unpackAny(m, types); packed != nil {
		return appendUnknown(found, path, packed, types)
	}

	m.Range(func(f protoreflect.FieldDescriptor, v protoreflect.Value) bool {
		visit := func(v protoreflect.Value) {
			found = appendUnknown(found, append(path, string(f.Name())), v.Message(), types)
		}
		switch {
		case f.Message() == nil, f.IsMap() && f.MapValue().Message() == nil:
		case f.IsMap():
			v.Map().Range(func(_ protoreflect.MapKey, v protoreflect.Value) bool {
				visit(v)
				return true
			})
		case f.IsList():
			for item := range each(v.List()) {
				visit(item)
			}
		default:
			visit(v)
		}
		return true
	})
	return found
}

// unpackAny returns the content of a google.protobuf.Any, or nil.
func unpackAny(m protoreflect.Message, types linker.Resolver) protoreflect.Message {
	fields := m.Descriptor().Fields()
	if m.Descriptor().FullName() != "google.protobuf.Any" || fields.ByNumber(1) == nil || fields.ByNumber(2) == nil {
		return nil
	}

	content, isBytes := m.Get(fields.ByNumber(2)).Interface().([]byte)
	packed, err := types.FindMessageByURL(m.Get(fields.ByNumber(1)).String())
	if err != nil || !isBytes {
		return nil
	}
	inner := packed.New()
	if (proto.UnmarshalOptions{Resolver: types, AllowPartial: true}).Unmarshal(content, inner.Interface()) != nil {
		return nil
	}
	return inner
}

func (c *protobufCodec) fromJSON(d Document, indexes []int) (payload []byte, _ []int, err error) {
	tokens, err := scanJSON(nil, d.JSON)
	if err != nil {
		return nil, nil, err
	}
	descriptor, err := c.message(indexes)
	if err != nil {
		return nil, nil, err
	}

	var ownName string
	if tokens[0].kind == kindObject && tokens.has(typeMember) && c.hasRoomForType(descriptor) {
		if rest, name := cutTypeMember(d.JSON); name != "" {
			d.JSON, ownName = rest, name
		}
	}
	if name := cmp.Or(d.Message, ownName); name != "" && name != string(descriptor.FullName()) {
		if descriptor, err = c.messageNamed(name); err != nil {
			return nil, nil, err
		}
		indexes = Indexes(descriptor)
	}

	message, types := dynamicpb.NewMessage(descriptor), linker.ResolverFromFile(c.file)
	if err := (protojson.UnmarshalOptions{Resolver: types}).Unmarshal(d.JSON, message); err != nil {
		return nil, nil, err
	}
	if err := checkFloats(descriptor, tokens); err != nil {
		return nil, nil, err
	}
	payload, err = proto.MarshalOptions{Deterministic: true}.MarshalAppend([]byte{}, message)
	return payload, indexes, err
}

// checkFloats refuses the numbers that package protojson has rounded to zero. v is valid JSON of the message.
func checkFloats(message protoreflect.MessageDescriptor, v jsonValue) error {
	isWellKnown := message.ParentFile().Package() == "google.protobuf"
	if isWellKnown && (message.Name() == "FloatValue" || message.Name() == "DoubleValue") && message.Fields().Len() == 1 {
		return checkFloatsOfField(message.Fields().Get(0), v)
	}
	if isWellKnown || v[0].kind != kindObject {
		return nil
	}

	for rest := v[1:]; len(rest) > 0; {
		name, value, next := rest.nextProperty()
		rest = next
		field := cmp.Or(message.Fields().ByJSONName(string(name)), message.Fields().ByTextName(string(name)))
		if field == nil {
			continue
		}
		if err := checkFloatsOfField(field, value); err != nil {
			return inside(string(name), err)
		}
	}
	return nil
}

func checkFloatsOfField(field protoreflect.FieldDescriptor, v jsonValue) error {
	switch {
	case v[0].kind == kindArray && field.IsList(), v[0].kind == kindObject && field.IsMap():
		return checkFloatsOfItems(field, v)
	case field.Message() != nil:
		return checkFloats(field.Message(), v)
	case field.Kind() != protoreflect.FloatKind && field.Kind() != protoreflect.DoubleKind, !readsAsDecimal(v[0].text):
		return nil
	}

	bits := 64
	if field.Kind() == protoreflect.FloatKind {
		bits = 32
	}
	_, err := parseFloat(v[0].text, bits)
	return err
}

func checkFloatsOfItems(field protoreflect.FieldDescriptor, v jsonValue) error {
	for rest := v[1:]; len(rest) > 0; {
		var item jsonValue
		itemField := field
		if field.IsMap() {
			_, item, rest = rest.nextProperty()
			itemField = field.MapValue()
		} else {
			item, rest = rest.split()
		}
		if err := checkFloatsOfField(itemField, item); err != nil {
			return err
		}
	}
	return nil
}

// MessageNamed returns the message of a Protobuf file that has a name. The name may lack its package.
func (s *Schema) MessageNamed(name string) (protoreflect.MessageDescriptor, error) {
	if c, ok := s.codec.(*protobufCodec); ok {
		return c.messageNamed(name)
	}
	return nil, errors.New("it applies to Protobuf, and the schema's type is " + string(s.Format))
}

func (c *protobufCodec) messageNamed(name string) (protoreflect.MessageDescriptor, error) {
	var names []string
	var matches []protoreflect.MessageDescriptor
	for queue := slices.Collect(each(c.file.Messages())); len(queue) > 0; queue = queue[1:] {
		message := queue[0]
		if message.IsMapEntry() {
			continue
		}

		full := string(message.FullName())
		if full == name {
			return message, nil
		}
		if strings.HasSuffix(full, "."+name) {
			matches = append(matches, message)
		}
		names = append(names, full)
		queue = slices.AppendSeq(queue, each(message.Messages()))
	}

	if len(matches) != 1 {
		return nil, fmt.Errorf("expected one of %.500s, not the message %.100q", strings.Join(names, ", "), name)
	}
	return matches[0], nil
}
