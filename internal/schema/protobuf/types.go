// SPDX-License-Identifier: Apache-2.0

// Package protobuf has the types of a Protobuf file as tables, and the decoder of the binary encoding. The
// conversion to JSON and Connect's converter share both.
//
// The library can decode a message whose type is known only at run time, but it keeps each value in a map, and
// the compiler's descriptors search a list or resolve the file's features at each call.
package protobuf

import (
	"bytes"
	"cmp"
	"slices"
	"strings"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/reflect/protoreflect"
)

// Message is the type of a message. It is immutable.
type Message struct {
	Descriptor protoreflect.MessageDescriptor
	// Fields has the declared fields in their order, and then the extensions by their full names.
	Fields   []*Field
	Required []*Field
	Form     Form
	// Unusual is set if the library refuses the JSON of the message in cases that its fields do not explain.
	Unusual bool

	oneofs int
	// lowNumbers is indexed by the numbers of fields, and highNumbers has the fields beyond its end.
	lowNumbers  []*Field
	highNumbers map[protowire.Number]*Field
	byName      map[string]*Field
}

// Field is a field of a message, or an extension of it.
type Field struct {
	Descriptor protoreflect.FieldDescriptor
	// Name is the declared name. TextName differs from it for groups and extensions.
	Name, TextName, JSONName string
	// QuotedTextName and QuotedJSONName are strings of JSON.
	QuotedTextName, QuotedJSONName []byte

	Number protowire.Number
	Kind   protoreflect.Kind
	// WireType is that of one value that is not packed.
	WireType protowire.Type
	// Index is the position in Message.Fields, and RequiredIndex that of a required field in Message.Required.
	Index, RequiredIndex int
	// Oneof is the index of the declared oneof that contains the field, or -1.
	Oneof int
	// Message and Enum are set for the fields of those kinds. The Message of a map is its entry.
	Message *Message
	Enum    *Enum

	// IsRepeated is also set for a map.
	IsRepeated, IsMap, IsPacked bool
	IsRequired, IsExtension     bool
	HasPresence                 bool
	// NeedsUTF8 is set for the strings of all files but those of proto2.
	NeedsUTF8 bool
}

// Enum is the type of an enum.
type Enum struct {
	// Names has the first name of each number.
	Names   map[int32]string
	Numbers map[string]int32
	// First is the number of an absent value.
	First int32
	// IsNull is set for google.protobuf.NullValue.
	IsNull bool
}

// Types has the messages of a file and all that they can contain. It is immutable.
type Types struct {
	messages map[protoreflect.FullName]*Message
	enums    map[protoreflect.FullName]*Enum
	// extensions has the visible ones by the message that they extend.
	extensions map[protoreflect.FullName][]protoreflect.FieldDescriptor
	// packable has the visible messages, if the file uses google.protobuf.Any.
	packable map[string]*Message
}

func newTypes() *Types {
	return &Types{
		messages:   map[protoreflect.FullName]*Message{},
		enums:      map[protoreflect.FullName]*Enum{},
		extensions: map[protoreflect.FullName][]protoreflect.FieldDescriptor{},
		packable:   map[string]*Message{},
	}
}

// NewMessage returns the type of one message, without extensions.
func NewMessage(d protoreflect.MessageDescriptor) *Message { return newTypes().add(d) }

// NewTypes returns the types of a file. Extensions and the content of an Any must be visible in that file.
func NewTypes(file protoreflect.FileDescriptor) *Types {
	t, files := newTypes(), appendVisible(nil, file)
	for _, f := range files {
		t.addExtensions(f.Extensions())
		walk(f.Messages(), func(d protoreflect.MessageDescriptor) { t.addExtensions(d.Extensions()) })
	}

	walk(file.Messages(), func(d protoreflect.MessageDescriptor) { t.add(d) })
	if t.messages[AnyName] != nil {
		for _, f := range files {
			walk(f.Messages(), func(d protoreflect.MessageDescriptor) { t.packable[string(d.FullName())] = t.add(d) })
		}
	}
	return t
}

// appendVisible appends a file and its imports. Of their own imports, only the public ones are visible.
func appendVisible(files []protoreflect.FileDescriptor, file protoreflect.FileDescriptor) []protoreflect.FileDescriptor {
	if slices.ContainsFunc(files, func(f protoreflect.FileDescriptor) bool { return f.Path() == file.Path() }) {
		return files
	}

	isMain := len(files) == 0
	files = append(files, file)
	for i := range file.Imports().Len() {
		if imported := file.Imports().Get(i); isMain || imported.IsPublic {
			files = appendVisible(files, imported.FileDescriptor)
		}
	}
	return files
}

func walk(messages protoreflect.MessageDescriptors, visit func(protoreflect.MessageDescriptor)) {
	for i := range messages.Len() {
		visit(messages.Get(i))
		walk(messages.Get(i).Messages(), visit)
	}
}

func (t *Types) addExtensions(list protoreflect.ExtensionDescriptors) {
	for i := range list.Len() {
		extended := list.Get(i).ContainingMessage().FullName()
		t.extensions[extended] = append(t.extensions[extended], list.Get(i))
	}
}

// Message returns the type of one of the file's messages.
func (t *Types) Message(d protoreflect.MessageDescriptor) *Message { return t.messages[d.FullName()] }

// Packed returns the message that the URL in an Any names, or nil. The name may begin with a dot, as it does in protobuf.js.
func (t *Types) Packed(url []byte) *Message {
	name := url[bytes.LastIndexByte(url, '/')+1:]
	return t.packable[string(bytes.TrimPrefix(name, []byte(".")))]
}

func (t *Types) add(d protoreflect.MessageDescriptor) *Message {
	if known := t.messages[d.FullName()]; known != nil {
		return known
	}
	m := &Message{Descriptor: d, oneofs: d.Oneofs().Len()}
	t.messages[d.FullName()] = m

	for i := range d.Fields().Len() {
		t.addField(m, d.Fields().Get(i))
	}
	extensions := t.extensions[d.FullName()]
	slices.SortFunc(extensions, func(a, b protoreflect.FieldDescriptor) int { return cmp.Compare(a.FullName(), b.FullName()) })
	for _, extension := range extensions {
		t.addField(m, extension)
	}

	m.indexNumbers()
	m.indexNames()
	m.Form, m.Unusual = formOf(m)
	return m
}

func (t *Types) addField(m *Message, d protoreflect.FieldDescriptor) {
	f := &Field{
		Descriptor: d, Name: string(d.Name()), TextName: d.TextName(), JSONName: d.JSONName(),
		Number: d.Number(), Kind: d.Kind(), WireType: wireTypeOf(d.Kind()), Index: len(m.Fields), Oneof: -1,
		IsRepeated: d.Cardinality() == protoreflect.Repeated, IsMap: d.IsMap(), IsPacked: d.IsPacked(),
		IsRequired: d.Cardinality() == protoreflect.Required, IsExtension: d.IsExtension(), HasPresence: d.HasPresence(),
		NeedsUTF8: d.Kind() == protoreflect.StringKind && d.Syntax() != protoreflect.Proto2,
	}
	f.QuotedTextName, f.QuotedJSONName = AppendQuoted(nil, f.TextName), AppendQuoted(nil, f.JSONName)
	if oneof := d.ContainingOneof(); oneof != nil && !oneof.IsSynthetic() {
		f.Oneof = oneof.Index()
	}
	if d.Message() != nil {
		f.Message = t.add(d.Message())
	}
	if d.Enum() != nil {
		f.Enum = t.addEnum(d.Enum())
	}

	m.Fields = append(m.Fields, f)
	if f.IsRequired {
		f.RequiredIndex = len(m.Required)
		m.Required = append(m.Required, f)
	}
}

func (t *Types) addEnum(d protoreflect.EnumDescriptor) *Enum {
	if known := t.enums[d.FullName()]; known != nil {
		return known
	}
	e := &Enum{Names: map[int32]string{}, Numbers: map[string]int32{}, IsNull: d.FullName() == "google.protobuf.NullValue"}
	t.enums[d.FullName()] = e

	for i := d.Values().Len() - 1; i >= 0; i-- {
		name, number := string(d.Values().Get(i).Name()), int32(d.Values().Get(i).Number())
		e.Names[number], e.Numbers[name], e.First = name, number, number
	}
	return e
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

func (m *Message) indexNumbers() {
	// The table has room for the gaps that removed fields leave.
	m.lowNumbers = make([]*Field, 2*len(m.Fields)+8)
	for _, f := range m.Fields {
		if uint(f.Number) < uint(len(m.lowNumbers)) {
			m.lowNumbers[f.Number] = f
			continue
		}
		if m.highNumbers == nil {
			m.highNumbers = map[protowire.Number]*Field{}
		}
		m.highNumbers[f.Number] = f
	}
}

// indexNames prefers a JSON name to a declared one, and an earlier field to a later one, as the library does.
// Only extensions have names in brackets.
func (m *Message) indexNames() {
	m.byName = make(map[string]*Field, len(m.Fields))
	add := func(name string, f *Field) {
		isBracketed := strings.HasPrefix(name, "[") && strings.HasSuffix(name, "]")
		if m.byName[name] == nil && isBracketed == f.IsExtension {
			m.byName[name] = f
		}
	}

	for _, f := range m.Fields {
		add(f.JSONName, f)
	}
	for _, f := range m.Fields {
		add(f.Name, f)
	}
	for _, f := range m.Fields {
		add(f.TextName, f)
	}
}

// ByNumber returns a field, or nil.
func (m *Message) ByNumber(n protowire.Number) *Field {
	if uint(n) < uint(len(m.lowNumbers)) {
		return m.lowNumbers[n]
	}
	return m.highNumbers[n]
}

// ByName returns the field that a member of a JSON object stands for, or nil.
func (m *Message) ByName(name []byte) *Field { return m.byName[string(name)] }

// CanPack reports whether the values of a field may be packed. Readers take both forms, whatever IsPacked says.
func (f *Field) CanPack() bool {
	return f.IsRepeated && f.Message == nil && f.WireType != protowire.BytesType
}
