// SPDX-License-Identifier: Apache-2.0

package schema

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/bufbuild/protocompile/linker"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
)

// Declarations returns a Protobuf schema as text in one fixed style, whether it
// was given as text or as a descriptor. normalize sorts fields and enum values.
func (s *Schema) Declarations(normalize bool) string {
	return s.printProtobuf(printForm{normalize: normalize})
}

// printForm says which differences between Protobuf files their texts do not show.
type printForm struct {
	normalize    bool // the order of fields and enum values
	comparable   bool // the place of oneofs and groups among the fields, and the import of Confluent's options
	messagesLast bool // the place of nested messages among maps and groups
	withoutRules bool // the rules in Confluent's options
}

func (s *Schema) printProtobuf(form printForm) string {
	c := s.codec.(*protobufCodec)
	file := c.file
	p := protobufPrinter{types: c.resolver(), printForm: form}
	p.header(file)
	p.options(file)
	p.declarations(file, nil)
	for service := range each(file.Services()) {
		p.block("service", service, func() { p.methods(service) })
	}
	return p.out.String()
}

type protobufPrinter struct {
	printForm
	out   strings.Builder
	depth int
	types linker.Resolver
}

// protobufScope is a file or a message.
type protobufScope interface {
	Messages() protoreflect.MessageDescriptors
	Enums() protoreflect.EnumDescriptors
	Extensions() protoreflect.ExtensionDescriptors
}

func (p *protobufPrinter) linef(format string, args ...any) {
	p.out.WriteString(strings.Repeat("  ", p.depth) + fmt.Sprintf(format, args...) + "\n")
}

func (p *protobufPrinter) braces(opening string, body func()) {
	if p.depth == 0 {
		p.linef("")
	}
	p.linef("%s {", opening)
	p.depth++
	body()
	p.depth--
	p.linef("}")
}

func (p *protobufPrinter) block(keyword string, d protoreflect.Descriptor, body func()) {
	p.braces(keyword+" "+string(d.Name()), func() {
		p.options(d)
		body()
	})
}

func (p *protobufPrinter) header(file protoreflect.FileDescriptor) {
	if file.Syntax() == protoreflect.Editions {
		// The compiler accepts no other edition.
		p.linef(`edition = "2023";`)
	} else {
		p.linef("syntax = %q;", file.Syntax())
	}
	if file.Package() != "" {
		p.linef("package %s;", file.Package())
	}
	modifiers := map[string]string{}
	for i := range each(file.Imports()) {
		modifiers[i.Path()] = ""
		if i.IsPublic {
			modifiers[i.Path()] = "public "
		}
	}
	if p.comparable {
		delete(modifiers, metaFile)
	}
	for path, modifier := range sorted(modifiers) {
		p.linef("import %s%q;", modifier, path)
	}
}

// declarations keeps the order of the messages, including those that maps and
// groups declare, because the wire format refers to them by index.
func (p *protobufPrinter) declarations(scope protobufScope, fields []protoreflect.FieldDescriptor) {
	implicit := map[protoreflect.FullName]bool{}
	for _, f := range slices.AppendSeq(slices.Clone(fields), each(scope.Extensions())) {
		if f.IsMap() || isGroup(f) {
			implicit[f.Message().FullName()] = true
		}
	}
	next := 0
	messagesBefore := func(end int) {
		for ; next < min(end, scope.Messages().Len()); next++ {
			if m := scope.Messages().Get(next); !implicit[m.FullName()] {
				p.block("message", m, func() { p.message(m) })
			}
		}
	}
	printed := map[protoreflect.OneofDescriptor]bool{}
	for _, f := range fields {
		if (f.IsMap() || isGroup(f)) && !p.messagesLast {
			messagesBefore(f.Message().Index())
		}
		if oneof := declaredOneof(f); oneof == nil {
			p.field(f)
		} else if !printed[oneof] {
			printed[oneof] = true
			p.oneof(oneof)
		}
	}
	messagesBefore(math.MaxInt)
	for enum := range each(scope.Enums()) {
		p.block("enum", enum, func() { p.enum(enum) })
	}
	for f := range each(scope.Extensions()) {
		p.braces("extend ."+string(f.ContainingMessage().FullName()), func() { p.field(f) })
	}
}

func isGroup(f protoreflect.FieldDescriptor) bool {
	return f.Kind() == protoreflect.GroupKind && f.Syntax() == protoreflect.Proto2
}

// declaredOneof ignores the oneof that stands for proto3's "optional".
func declaredOneof(f protoreflect.FieldDescriptor) protoreflect.OneofDescriptor {
	if oneof := f.ContainingOneof(); oneof != nil && !oneof.IsSynthetic() {
		return oneof
	}
	return nil
}

func (p *protobufPrinter) ordered(list protoreflect.FieldDescriptors) []protoreflect.FieldDescriptor {
	fields := slices.Collect(each(list))
	if p.normalize {
		slices.SortFunc(fields, func(a, b protoreflect.FieldDescriptor) int { return cmp.Compare(a.Number(), b.Number()) })
	}
	if p.comparable {
		slices.SortStableFunc(fields, func(a, b protoreflect.FieldDescriptor) int { return cmp.Compare(section(a), section(b)) })
	}
	return fields
}

// section orders the fields of a message as Java prints them: plain ones, oneofs, groups.
func section(f protoreflect.FieldDescriptor) int {
	switch {
	case declaredOneof(f) != nil:
		return 1
	case isGroup(f):
		return 2
	}
	return 0
}

func (p *protobufPrinter) oneof(oneof protoreflect.OneofDescriptor) {
	p.block("oneof", oneof, func() {
		for _, f := range p.ordered(oneof.Fields()) {
			p.field(f)
		}
	})
}

func (p *protobufPrinter) message(m protoreflect.MessageDescriptor) {
	p.declarations(m, p.ordered(m.Fields()))
	for r := range each(m.ExtensionRanges()) {
		p.linef("extensions %d to %d;", r[0], r[1]-1)
	}
	for r := range each(m.ReservedRanges()) {
		p.linef("reserved %d to %d;", r[0], r[1]-1)
	}
	p.reservedNames(m, m.ReservedNames())
}

func (p *protobufPrinter) enum(enum protoreflect.EnumDescriptor) {
	values := slices.Collect(each(enum.Values()))
	// The first value keeps its place, because it is the default.
	if p.normalize && len(values) > 0 {
		slices.SortStableFunc(values[1:], func(a, b protoreflect.EnumValueDescriptor) int { return cmp.Compare(a.Number(), b.Number()) })
	}
	for _, v := range values {
		p.linef("%s = %d%s;", v.Name(), v.Number(), bracketed(p.optionList(v)))
	}
	for r := range each(enum.ReservedRanges()) {
		p.linef("reserved %d to %d;", r[0], r[1])
	}
	p.reservedNames(enum, enum.ReservedNames())
}

func (p *protobufPrinter) reservedNames(d protoreflect.Descriptor, names protoreflect.Names) {
	for name := range each(names) {
		if d.Syntax() == protoreflect.Editions {
			p.linef("reserved %s;", name)
		} else {
			p.linef("reserved %q;", name)
		}
	}
}

func (p *protobufPrinter) methods(service protoreflect.ServiceDescriptor) {
	stream := map[bool]string{true: "stream "}
	for m := range each(service.Methods()) {
		p.braces(fmt.Sprintf("rpc %s(%s.%s) returns (%s.%s)", m.Name(), stream[m.IsStreamingClient()], m.Input().FullName(),
			stream[m.IsStreamingServer()], m.Output().FullName()), func() { p.options(m) })
	}
}

func (p *protobufPrinter) field(f protoreflect.FieldDescriptor) {
	label := ""
	if f.IsList() || f.HasOptionalKeyword() || (f.Syntax() == protoreflect.Proto2 && !f.IsMap() && f.ContainingOneof() == nil) {
		label = f.Cardinality().String() + " "
	}
	options := p.optionList(f)
	if f.HasDefault() {
		options = append(options, "default = "+optionValue(f, f.Default()))
	}
	if !f.IsExtension() && f.JSONName() != "" && f.JSONName() != camelCase(string(f.Name())) {
		options = append(options, "json_name = "+strconv.Quote(f.JSONName()))
	}
	if !isGroup(f) {
		p.linef("%s%s %s = %d%s;", label, typeName(f), f.Name(), f.Number(), bracketed(options))
		return
	}
	p.braces(fmt.Sprintf("%sgroup %s = %d%s", label, f.Message().Name(), f.Number(), bracketed(options)), func() {
		// A forged descriptor could nest a group in itself.
		if f.Message().Parent() == f.Parent() {
			p.message(f.Message())
		}
	})
}

func camelCase(name string) string {
	words := strings.Split(name, "_")
	for i, word := range words {
		if i > 0 && word != "" {
			words[i] = strings.ToUpper(word[:1]) + word[1:]
		}
	}
	return strings.Join(words, "")
}

func typeName(f protoreflect.FieldDescriptor) string {
	switch {
	case f.IsMap():
		return "map<" + typeName(f.MapKey()) + ", " + typeName(f.MapValue()) + ">"
	case f.Message() != nil:
		return "." + string(f.Message().FullName())
	case f.Enum() != nil:
		return "." + string(f.Enum().FullName())
	}
	return f.Kind().String()
}

func bracketed(options []string) string {
	if len(options) == 0 {
		return ""
	}
	return " [" + strings.Join(options, ", ") + "]"
}

func (p *protobufPrinter) options(d protoreflect.Descriptor) {
	for _, option := range p.optionList(d) {
		p.linef("option %s;", option)
	}
}

// optionList decodes the options again, since a descriptor has custom ones as unknown fields.
func (p *protobufPrinter) optionList(d protoreflect.Descriptor) []string {
	b, err := proto.Marshal(d.Options())
	if err != nil || len(b) == 0 {
		return nil
	}
	options := d.Options().ProtoReflect().New()
	if (proto.UnmarshalOptions{Resolver: p.types, RecursionLimit: maxDepth}).Unmarshal(b, options.Interface()) != nil {
		options = d.Options().ProtoReflect()
	}
	if p.withoutRules {
		clearRules(options)
	}
	return assignments(options, "(%s)", " = ")
}

// clearRules recognises the built-in Meta by its nested Rule, so it keeps the rules of a meta.proto that is among the references.
func clearRules(options protoreflect.Message) {
	for f, v := range options.Range {
		if f.Message() != nil && f.Message().FullName() == "confluent.Meta" && f.Message().Messages().ByName("Rule") != nil && !f.IsList() {
			if rules := f.Message().Fields().ByName("rules"); rules != nil {
				v.Message().Clear(rules)
			}
		}
	}
}

func assignments(m protoreflect.Message, extensionFormat, operator string) (list []string) {
	values := map[string][]string{}
	for f, v := range m.Range {
		name := f.TextName()
		if f.IsExtension() {
			name = fmt.Sprintf(extensionFormat, f.FullName())
		}
		values[name] = optionValues(f, v)
	}
	for name, texts := range sorted(values) {
		for _, text := range texts {
			list = append(list, name+operator+text)
		}
	}
	return list
}

func optionValues(f protoreflect.FieldDescriptor, v protoreflect.Value) (texts []string) {
	switch {
	case f.IsList():
		for element := range each(v.List()) {
			texts = append(texts, optionValue(f, element))
		}
	case f.IsMap():
		for key, value := range v.Map().Range {
			texts = append(texts, "{key: "+optionValue(f.MapKey(), key.Value())+", value: "+optionValue(f.MapValue(), value)+"}")
		}
		slices.Sort(texts)
	default:
		texts = []string{optionValue(f, v)}
	}
	return texts
}

func optionValue(f protoreflect.FieldDescriptor, value protoreflect.Value) string {
	switch v := value.Interface().(type) {
	case string, []byte:
		return fmt.Sprintf("%q", v)
	case protoreflect.Message:
		return "{" + strings.Join(assignments(v, "[%s]", ": "), ", ") + "}"
	case protoreflect.EnumNumber:
		if known := f.Enum().Values().ByNumber(v); known != nil {
			return string(known.Name())
		}
	}
	return strings.ToLower(strings.TrimPrefix(value.String(), "+")) // +Inf is inf
}
