// SPDX-License-Identifier: Apache-2.0

package protodata

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"gregor/connect"
	"gregor/internal/service/connect/convert/values"
)

// Describe returns a .proto file whose first message stands for s, and that message's full name.
func (o Options) Describe(s *connect.Schema) (text, name string, err error) {
	switch {
	case s == nil:
		return "", "", errors.New("the data has no schema; register one for Protobuf, and set auto.register.schemas=false and use.latest.version=true")
	case !values.Finite(s):
		return "", "", values.ErrNotFinite
	case s.Kind != connect.KindStruct:
		if logical, _ := logicalType(s); s.Kind > connect.KindBytes || logical != "" || !o.RootWrapper {
			return "", "", fmt.Errorf("a Protobuf message needs a struct, found %s; HoistField makes one", cmp.Or(s.Name, s.Kind.String()))
		}
		s = &connect.Schema{Name: wrapperOf(s), Fields: []connect.Field{{Name: "value", Schema: &connect.Schema{Kind: s.Kind}}}}
	}
	w := describer{Options: o, imports: map[string]bool{}}
	name = w.check(values.FullName(w.nameOf(s), o.Scrub))
	pkg, simple := values.SplitName(name)
	body := w.message(simple, s.Fields)
	lines := []string{`syntax = "proto3";`}
	if pkg != "" {
		lines = append(lines, "package "+pkg+";")
	}
	for _, file := range values.SortedKeys(nil, w.imports) {
		lines = append(lines, `import "`+file+`";`)
	}
	return strings.Join(lines, "\n") + "\n\n" + strings.Join(body, "\n") + "\n", name, w.err
}

func wrapperOf(s *connect.Schema) string { return "google.protobuf." + wrapperTypes[s.Kind] + "Value" }

const wrappersFile = "google/protobuf/wrappers.proto"

// wasWrapped reports whether s was read from a field whose type is a wrapper.
func wasWrapped(s *connect.Schema) bool {
	return strings.HasPrefix(s.Params[typeParam], "google.protobuf.")
}

func isOneof(s *connect.Schema) bool {
	return s.Kind == connect.KindStruct && strings.HasPrefix(s.Name, oneofPrefix)
}

type describer struct {
	Options
	imports map[string]bool
	unnamed int
	err     error
}

// A scope is a message that is being described.
type scope struct {
	names  values.Names
	tags   map[int]bool // true once used, false while only reserved
	next   int
	nested []string // the lines of its types
}

func (w *describer) check(name string, err error) string {
	w.err = cmp.Or(w.err, err)
	return name
}

func (w *describer) identifier(name string) string { return w.check(values.Identifier(name, w.Scrub)) }

func (w *describer) nameOf(s *connect.Schema) string {
	if s.Name != "" {
		return s.Name
	}
	w.unnamed++
	return defaultName + strconv.Itoa(w.unnamed)
}

func block(head string, body []string) []string {
	lines := []string{head + " {"}
	for _, line := range body {
		lines = append(lines, "  "+line)
	}
	return append(lines, "}")
}

func (w *describer) message(name string, fields []connect.Field) []string {
	in := &scope{names: values.Names{}, tags: map[int]bool{0: true}}
	in.reserve(fields)
	var body []string
	for _, f := range fields {
		if !isOneof(f.Schema) {
			body = append(body, w.field(in, f, f.Schema.Optional))
			continue
		}
		var members []string
		for _, member := range f.Schema.Fields {
			members = append(members, w.field(in, member, false))
		}
		body = append(body, block("oneof "+w.identifier(strings.TrimPrefix(f.Schema.Name, oneofPrefix)), members)...)
	}
	return block("message "+name, append(body, in.nested...))
}

func (in *scope) reserve(fields []connect.Field) {
	for _, f := range fields {
		in.names[values.Scrub(f.Name)] = true
		if tag, _ := strconv.Atoi(f.Schema.Params[tagParam]); tag > 0 {
			in.tags[tag] = false
		}
		if isOneof(f.Schema) {
			in.reserve(f.Schema.Fields)
		}
	}
}

// tag keeps the number of a field that came from Protobuf.
func (in *scope) tag(s *connect.Schema) int {
	tag, _ := strconv.Atoi(s.Params[tagParam])
	for taken := in.tags[tag]; taken; _, taken = in.tags[tag] {
		in.next++
		tag = in.next
	}
	in.tags[tag] = true
	return tag
}

func (w *describer) field(in *scope, f connect.Field, nullable bool) string {
	var typ string
	switch s := f.Schema; {
	case s.Kind == connect.KindMap:
		typ = w.mapType(in, s)
	case s.Kind == connect.KindArray && isCollection(s.Elem):
		w.err = cmp.Or(w.err, fmt.Errorf("field %s: Protobuf has no arrays of arrays or maps", f.Name))
	case s.Kind == connect.KindArray:
		typ = "repeated " + w.typeName(in, s.Elem)
	case nullable && w.Wrappers && isScalar(s):
		w.imports[wrappersFile] = true
		typ = "." + wrapperOf(s)
	case nullable && w.Optionals:
		typ = "optional " + w.typeName(in, s)
	default:
		typ = w.typeName(in, s)
	}
	return fmt.Sprintf("%s %s = %d%s;", typ, w.identifier(f.Name), in.tag(f.Schema), w.meta(f.Schema))
}

func isCollection(s *connect.Schema) bool {
	return s.Kind == connect.KindArray || s.Kind == connect.KindMap
}

func isScalar(s *connect.Schema) bool {
	logical, _ := logicalType(s)
	return s.Kind <= connect.KindBytes && logical == "" && s.Params[enumParam] == "" && !wasWrapped(s)
}

// mapType uses a list of entries where Protobuf's map cannot express the types. Both have the same encoding.
func (w *describer) mapType(in *scope, s *connect.Schema) string {
	keyKinds := []connect.Kind{connect.KindInt32, connect.KindInt64, connect.KindBool, connect.KindString}
	plainKey := isScalar(s.Key) && slices.Contains(keyKinds, s.Key.Kind)
	if plainKey && !isCollection(s.Elem) && w.meta(s.Elem) == "" && (!s.Elem.Optional || (!w.Optionals && !w.Wrappers)) {
		return fmt.Sprintf("map<%s, %s>", w.typeName(in, s.Key), w.typeName(in, s.Elem))
	}
	name := w.nameOf(&connect.Schema{}) + "Entry"
	in.nested = append(in.nested, w.message(name, values.EntryFields(s))...)
	return "repeated " + name
}

func (w *describer) typeName(in *scope, s *connect.Schema) string {
	if name, file := logicalType(s); name != "" {
		w.imports[file] = true
		return "." + name
	}
	switch {
	case s.Kind == connect.KindStruct:
		_, name := values.SplitName(w.nameOf(s))
		name = in.names.Unique(w.identifier(name))
		in.nested = append(in.nested, w.message(name, s.Fields)...)
		return name
	case s.Params[enumParam] != "":
		return w.enum(in, s)
	case wasWrapped(s):
		w.imports[wrappersFile] = true
		return "." + w.check(values.FullName(s.Params[typeParam], false))
	}
	return w.identifier(cmp.Or(s.Params[typeParam], scalarTypes[s.Kind]))
}

// enum falls back on a string for an enum that proto3 does not allow in this message.
func (w *describer) enum(in *scope, s *connect.Schema) string {
	byNumber, conflict := map[int]string{}, false
	for key, number := range s.Params {
		if symbol, ok := strings.CutPrefix(key, enumParam+"."); ok {
			n, _ := strconv.Atoi(number)
			conflict = conflict || in.names[symbol] || byNumber[n] != ""
			byNumber[n] = w.identifier(symbol)
		}
	}
	name := w.identifier(s.Params[enumParam])
	definition := fmt.Sprint(name, byNumber)
	if in.names[definition] {
		return name
	}
	if conflict || in.names[name] || byNumber[0] == "" {
		return "string"
	}
	var body []string
	for _, n := range slices.SortedFunc(maps.Keys(byNumber), func(a, b int) int { return cmp.Compare(uint(a), uint(b)) }) {
		body = append(body, fmt.Sprintf("%s = %d;", in.names.Unique(byNumber[n]), n))
	}
	in.names[definition] = true
	in.nested = append(in.nested, block("enum "+in.names.Unique(name), body)...)
	return name
}

// meta returns the option for what a field's type does not say.
func (w *describer) meta(s *connect.Schema) string {
	const param = `{key: %q, value: "%v"}`
	var params string
	switch {
	case s.Kind == connect.KindArray:
		return w.meta(s.Elem)
	case s.Kind < connect.KindInt32:
		params = fmt.Sprintf(param, "connect.type", s.Kind)
	case s.Name == connect.DecimalName:
		scale, _ := s.Scale()
		params = fmt.Sprintf(param, "scale", scale)
		if precision, err := strconv.Atoi(s.Params[connect.PrecisionParam]); err == nil {
			params += ", " + fmt.Sprintf(param, "precision", precision)
		}
	default:
		return ""
	}
	w.imports["confluent/meta.proto"] = true
	return " [(.confluent.field_meta) = {params: [" + params + "]}]"
}
