// SPDX-License-Identifier: Apache-2.0

package schemadata

import (
	"strings"
	"testing"

	"gregor/connect"
	"gregor/internal/schema"
	"gregor/internal/service/connect/convert/jsondata"
	"gregor/internal/service/connect/convert/values"
	"gregor/internal/service/connect/datatest"
)

var defaults = Options{Format: jsondata.Format{JSONSchema: true, KeepNull: true}}

// outline writes the types of a schema, with ? after an optional one.
func outline(s *connect.Schema) string {
	if s == nil {
		return "none"
	}
	var parts []string
	for _, f := range s.Fields {
		parts = append(parts, strings.TrimPrefix(f.Name, values.JSONUnion+".field.")+":"+outline(f.Schema))
	}
	for _, part := range []*connect.Schema{s.Key, s.Elem} {
		if part != nil {
			parts = append(parts, outline(part))
		}
	}
	text := s.Kind.String()
	if parts != nil {
		text += "(" + strings.Join(parts, " ") + ")"
	}
	if s.Optional {
		text += "?"
	}
	if s.Default != nil {
		text += "=" + values.Literal(s.Default)
	}
	return text
}

// A schema is "none" wherever a Connect schema would lose data that the JSON Schema allows.
func TestParse(t *testing.T) {
	imports := map[string]string{"id.json": `{"$defs":{"id":{"$ref":"#/$defs/n"},"n":{"type":"integer"}}}`}
	for _, c := range []struct{ name, text, want string }{
		{"an integer", `{"type":"integer","default":3}`, "int64=3"},
		{"a default of another type", `{"type":"boolean","default":3}`, "boolean"},
		{"an enum of strings", `{"enum":["a","b"]}`, "string"},
		{"a mixed enum", `{"enum":["a",1]}`, "none"},
		{"required and other properties", `{"properties":{"b":{"type":"number"},"a":{"type":"string"}},"required":["a"]}`, "struct(b:float64? a:string)"},
		{"a type or null", `{"type":["null","string"]}`, "string?"},
		{"several types", `{"oneOf":[{"type":"integer"},{"type":"string"}]}`, "struct(0:int64? 1:string?)"},
		{"a map", `{"type":"object","additionalProperties":{"type":"boolean"}}`, "map(string boolean)"},
		{"allOf joins properties", `{"allOf":[{"properties":{"a":{"type":"string"}}},{"properties":{"a":{"type":"string"},"b":{"const":"x"}}}]}`, "struct(a:string? b:string?)"},
		{"an escaped pointer", `{"$ref":"#/$defs/a~1b%20c","$defs":{"a/b c":{"type":"number"}}}`, "float64"},
		{"a pointer inside a reference is relative to it", `{"type":"array","items":{"$ref":"id.json#/$defs/id"}}`, "array(int64)"},
		{"a pointer to nothing", `{"$ref":"#/none"}`, "none"},
		{"any object", `{"type":"object"}`, "none"},
		{"any items", `{"type":"array"}`, "none"},
		{"properties and a map", `{"properties":{"a":{"type":"string"}},"additionalProperties":{"type":"string"}}`, "none"},
		{"properties by pattern", `{"type":"object","properties":{"a":{"type":"string"}},"patternProperties":{"x":true}}`, "none"},
		{"recursion", `{"properties":{"next":{"$ref":"#"}}}`, "struct(next:string?)"},
		{"recursion without a property", `{"type":"array","items":{"$ref":"#"}}`, "none"},
	} {
		s, err := defaults.Parse(c.text, imports, 0)
		if got := outline(s); got != c.want || err != nil {
			t.Errorf("%s: got %s, %v; want %s", c.name, got, err, c.want)
		}
	}
}

func TestDescribe(t *testing.T) {
	text := &connect.Schema{Kind: connect.KindString}
	flag := &connect.Schema{Kind: connect.KindBool, Optional: true}
	fields := []connect.Field{{Name: "a", Schema: text}, {Name: "b", Schema: flag}}
	for _, c := range []struct {
		name    string
		options Options
		schema  *connect.Schema
		want    string
	}{
		{"no schema", defaults, nil, `{}`},
		{"an int8", defaults, &connect.Schema{Kind: connect.KindInt8, Default: int8(1)}, `{"type":"integer","default":1,"connect.type":"int8"}`},
		{
			"a closed struct", Options{Closed: true, OptionalNonRequired: true},
			&connect.Schema{Kind: connect.KindStruct, Name: "R", Fields: fields},
			`{"type":"object","title":"R","properties":{"a":{"type":"string","connect.index":0},` +
				`"b":{"oneOf":[{"type":"null"},{"type":"boolean"}],"connect.index":1}},"required":["a"],"additionalProperties":false}`,
		},
		{
			"a union", defaults, &connect.Schema{Kind: connect.KindStruct, Name: values.JSONUnion, Fields: fields},
			`{"anyOf":[{"type":"string"},{"type":"boolean"}]}`,
		},
	} {
		if got, _, err := c.options.Describe(c.schema); got != c.want || err != nil {
			t.Errorf("%s: got %s, %v; want %s", c.name, got, err, c.want)
		}
	}
}

func TestGeneratedSchemasAreKeptAndAcceptTheirValues(t *testing.T) {
	g := datatest.New(1)
	for range 200 {
		s := g.Struct(2)
		text, _, err := defaults.Describe(s)
		if err != nil {
			t.Fatal(err)
		}
		back, err := defaults.Parse(text, nil, 0)
		if got, want := datatest.PrintSchema(back), datatest.PrintSchema(s); got != want || err != nil {
			t.Fatalf("%s is read as %s, %v; want %s", text, got, err, want)
		}
		parsed, err := schema.Parse(schema.Source{Format: schema.JSON, Text: text}, nil)
		if err != nil {
			t.Fatalf("%s: %v", text, err)
		}
		value, err := defaults.Format.Append(nil, s, g.Value(s))
		if err != nil {
			t.Fatal(err)
		}
		if err := parsed.Validate(value, nil); err != nil {
			t.Errorf("%s refuses %s: %v", text, value, err)
		}
	}
}
