// SPDX-License-Identifier: Apache-2.0

package schema

import (
	"cmp"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/descriptorpb"
)

func parse(t testing.TB, format Format, text string) *Schema {
	t.Helper()
	s, err := Parse(Source{Format: format, Text: text}, nil)
	if err != nil {
		t.Fatalf("%s: %v", text, err)
	}
	return s
}

// expect compares an error with a part of its text; "" is no error.
func expect(t *testing.T, what string, err error, want string) {
	t.Helper()
	if (err == nil) != (want == "") || !strings.Contains(fmt.Sprint(err), want) {
		t.Errorf("%.200s: got %v, want %q", what, err, want)
	}
}

func record(fields string) string { return `{"type":"record","name":"R","fields":[` + fields + `]}` }

func message(fields string) string { return `syntax = "proto3"; message M { ` + fields + ` }` }

var samples = []struct {
	format              Format
	text, plain, tagged string
}{
	{Avro, record(`{"name":"id","type":"long"},{"name":"next","type":["null","R"]}`), `{"id":9007199254740993,"next":{"id":-1,"next":null}}`, `{"id":9007199254740993,"next":{"R":{"id":-1,"next":null}}}`},
	{Avro, record(`{"name":"d","type":{"type":"bytes","logicalType":"decimal","precision":6,"scale":2}}`), `{"d":12.00}`, `{"d":"\u0004°"}`},
	{Avro, `{"type":"map","values":{"type":"array","items":"float"}}`, `{"\"é\n":[0.1,"NaN",0]}`, ""},
	{Avro, `["null",{"type":"long","logicalType":"timestamp-micros"}]`, `1700000000000001`, `{"long":1700000000000001}`},
	{Avro, `["boolean",{"type":"enum","name":"a.E","symbols":["X","Y"]}]`, `"Y"`, `{"a.E":"Y"}`},
	{Protobuf, `syntax = "proto3"; import "google/type/date.proto"; message M { google.type.Date the_day = 1; repeated sint32 n = 2; map<string, bool> m = 3; }`,
		`{"the_day":{"year":1,"month":2,"day":0},"n":[-1,2],"m":{"a":true}}`, `{"theDay":{"year":1,"month":2,"day":0},"n":[-1,2],"m":{"a":true}}`},
	{JSON, `{"properties":{"a":{"uniqueItems":true,"items":{"minimum":0,"pattern":"^a"}}}}`, `{"a":[1.50,"ab",{"b":null}]}`, ""},
}

func TestPayloadsRoundTrip(t *testing.T) {
	for _, c := range samples {
		s := parse(t, c.format, c.text)
		for style, text := range []string{Plain: c.plain, TaggedUnions: cmp.Or(c.tagged, c.plain)} {
			payload, err := s.FromJSON([]byte(text), nil)
			expect(t, text, cmp.Or(err, s.Validate(payload, nil)), "")
			if back, err := s.ToJSON(payload, nil, Style(style)); string(back) != text {
				t.Fatalf("%s came back as %s, %v", text, back, err)
			}
			if s.Validate(payload[:len(payload)-1], nil) == nil || s.Validate(append(payload, 0), nil) == nil {
				t.Errorf("%s is valid with a byte more or less", text)
			}
		}
	}
}

func FuzzValidPayloadsConvert(f *testing.F) {
	var schemas []*Schema
	for _, c := range samples {
		s := parse(f, c.format, c.text)
		payload, _ := s.FromJSON([]byte(c.plain), nil)
		schemas = append(schemas, s)
		f.Add(payload)
	}
	f.Fuzz(func(t *testing.T, payload []byte) {
		for _, s := range schemas {
			if text, err := s.ToJSON(payload, nil, Plain); s.Validate(payload, nil) == nil && !json.Valid(text) {
				t.Errorf("%s: %q, %v", s.Text, text, err)
			}
		}
	})
}

// doubling returns a JSON schema that takes 2^40 steps to evaluate.
func doubling() string {
	text := `{"$ref":"#/$defs/d0","$defs":{"d40":true`
	for i := range 40 {
		text += fmt.Sprintf(`,"d%d":{"allOf":[{"$ref":"#/$defs/d%d"},{"$ref":"#/$defs/d%[2]d"}]}`, i, i+1)
	}
	return text + "}}"
}

const draft2020 = `{"$schema":"https://json-schema.org/draft/2020-12/schema",`

func TestValidate(t *testing.T) {
	for _, c := range []struct {
		format              Format
		text, payload, want string
	}{
		{Avro, record(`{"name":"s","type":"string"}`), "\x02\xff", `at "s": a string is not valid UTF-8`},
		{Avro, `"int"`, "\xff\xff\xff\xff\x7f", "32 bits"},
		{Avro, `["null","int"]`, "\x04", "no index 2"},
		{Avro, `{"type":"array","items":"int"}`, "\x03\x04\x02\x02\x00", ""},
		{Avro, `{"type":"array","items":"int"}`, "\x03\x02\x02\x02\x00", "size"},
		{Avro, `{"type":"array","items":"null"}`, "\xfe\xff\xff\xff\xff\xff\x7f\x00", "too many steps"},
		{Avro, record(`{"name":"r","type":["null","R"]}`), strings.Repeat("\x02", 1000), "levels deep"},
		{Protobuf, message(`string s = 1;`), "\x08\x01", "wire type"},
		{Protobuf, message(`string s = 1;`), "\x10\x01", ""},
		{Protobuf, `message M { required int32 n = 1; }`, "", `"n" is missing`},
		{JSON, `{"type":"integer"}`, `1.0e1`, ""},
		{JSON, `{"maximum":9007199254740992}`, `9007199254740993`, "must be <="},
		{JSON, `{"multipleOf":0.01}`, `19.99`, ""},
		{JSON, `{"multipleOf":3}`, `1e999999999`, "digits"},
		{JSON, `{"items":{"required":["é"]}}`, `[{"\u00e9":1},{}]`, `at "1": the required property`},
		{JSON, `{"uniqueItems":true}`, `[{"a":1,"b":2},{"b":2.0,"a":1}]`, "unique"},
		{JSON, `{"pattern":"^(?!x)"}`, `"xy"`, "pattern"},
		{JSON, `{"oneOf":[{"type":"number"},{"minimum":1}]}`, `2`, "more than one"},
		{JSON, `{"if":{"const":1},"then":false}`, `1`, "not allowed"},
		{JSON, `{"dependencies":{"a":["b"]}}`, `{"a":1}`, `"b" is missing`},
		{JSON, draft2020 + `"allOf":[{"properties":{"a":true}}],"unevaluatedProperties":false}`, `{"a":1,"b":1}`, `at "b"`},
		{JSON, draft2020 + `"$dynamicAnchor":"n","type":"array","items":{"$dynamicRef":"#n"}}`, `[[],[1]]`, `at "1.0"`},
		{JSON, `{"not":{"$ref":"#"}}`, `1`, "too many steps"},
		{JSON, doubling(), `1`, "too many steps"},
		{JSON, `true`, strings.Repeat("[", 300) + strings.Repeat("]", 300), "levels deep"},
	} {
		expect(t, c.text, parse(t, c.format, c.text).Validate([]byte(c.payload), nil), c.want)
	}
}

func TestInvalidSchemas(t *testing.T) {
	file := filepath.ToSlash(filepath.Join(t.TempDir(), "valid"))
	expect(t, file, cmp.Or(os.WriteFile(file+".json", []byte("{}"), 0o600), os.WriteFile(file+".proto", []byte(message("")), 0o600)), "")
	server := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { t.Error("a URL was loaded") }))
	defer server.Close()
	for _, c := range [][3]string{
		{"XML", "<a/>", "unknown schema type"},
		{"", " ", "empty"},
		{"", "\ufeff\"int\"\r\n", ""},
		{"", `[{"type":"array","name":"a","items":{"type":"int","name":"b"}}]`, ""},
		{"", "{\n,}", "line 2"},
		{"", record(`{"name":"a","type":"Missing"}`), `at "a": type "Missing"`},
		{"", strings.Repeat(" ", MaxSize) + `"int"`, "1 MiB"},
		{"JSON", `{"type":"record"}`, "not a type"},
		{"JSON", `{"required":true}`, "must be an array"},
		{"JSON", `{"$ref":"#/none"}`, "does not exist"},
		{"JSON", `{"$ref":"file:///` + file + `.json"}`, "never loaded"},
		{"JSON", `{"$schema":"` + server.URL + `","$ref":"` + server.URL + `"}`, "never loaded"},
		{"JSON", `{"pattern":"` + strings.Repeat("a{1000}", 300) + `"}`, "too large"},
		{"PROTOBUF", `import "` + file + `.proto";`, "never loaded"},
		{"PROTOBUF", message("\nint32 a = 1; int32 b = 1;"), "line 2"},
		{"PROTOBUF", strings.Repeat("message M {", 50_000), "levels deep"},
	} {
		_, err := Parse(Source{Format: Format(c[0]), Text: c[1]}, nil)
		expect(t, c[1], err, c[2])
	}
	expect(t, "invalid default", parse(t, Avro, record(`{"name":"a","type":"int","default":null}`)).Defect(), "default")
}

func TestReferences(t *testing.T) {
	for _, c := range [][4]string{
		{"AVRO", "b.N", `{"type":"record","name":"b.N","fields":[{"name":"n","type":"int"}]}`, record(`{"name":"a","type":"b.N"}`)},
		{"PROTOBUF", "n.proto", `syntax = "proto3"; message N { int32 n = 1; }`, message(`N a = 1;`) + `import "n.proto";`},
		{"JSON", "n.json", `{"properties":{"n":{"type":"integer"}}}`, `{"$id":"https://example.com/a","properties":{"a":{"$ref":"n.json"}}}`},
	} {
		src := Source{Format(c[0]), []Reference{{c[1], "n", 1}}, c[3]}
		s, err := Parse(src, func(Reference) (Source, error) { return Source{Format: src.Format, Text: c[2]}, nil })
		if err != nil {
			t.Fatal(err)
		}
		_, valid := s.FromJSON([]byte(`{"a":{"n":1}}`), nil)
		if _, invalid := s.FromJSON([]byte(`{"a":{"n":"x"}}`), nil); valid != nil || invalid == nil {
			t.Errorf("%s: %v, %v", c[0], valid, invalid)
		}
		_, err = Parse(src, func(Reference) (Source, error) { return src, nil })
		expect(t, c[0], err, "cycle")
		_, err = Parse(src, func(r Reference) (Source, error) {
			return Source{src.Format, []Reference{{"n", "n", r.Version + 1}}, c[2]}, nil
		})
		expect(t, c[0], err, "64 levels")
	}
}

func TestWireFormat(t *testing.T) {
	s := parse(t, Protobuf, message("")+"message N { message O {} }")
	for prefix, indexes := range map[string][]int{"\x00\x00\x00\x01\x02\x00": {0}, "\x00\x00\x00\x01\x02\x04\x02\x00": {1, 0}} {
		e, err := ReadEnvelope([]byte(prefix+"data"), nil)
		read, payload, _ := e.Open(s)
		if got := s.AppendPrefix(nil, 258, indexes); string(got) != prefix {
			t.Errorf("prefix of %v = %q, want %q", indexes, got, prefix)
		}
		if e.ID != 258 || s.Name(read) != s.Name(indexes) || string(payload) != "data" {
			t.Errorf(`read id %d, indexes %v and %q, %v; want 258, %v and "data"`, e.ID, read, payload, err, indexes)
		}
	}
}

func TestDescriptorsBecomeEqualText(t *testing.T) {
	texts := []string{
		`syntax = "proto3"; package a.b; import "confluent/meta.proto"; option go_package = "x/y";
		message M { message First {} map<string, First> m = 2; message Last {} oneof o { E e = 3; string s = 4 [json_name = "S"]; }
			optional int32 the_n = 1 [(confluent.field_meta) = {doc: "\"é\n", params: {key: "k", value: "v"}, tags: ["a", "b"]}]; reserved 9 to 11; reserved "x"; }
		enum E { option allow_alias = true; A = 0; B = 0 [deprecated = true]; reserved 5; }`,
		`message M { required bytes b = 1 [default = "\x00\xff"]; optional double d = 2 [default = -inf]; repeated group G = 3 { optional int32 n = 1; }
			extensions 100 to max; } extend M { repeated int32 x = 100 [packed = true]; } service S { rpc Do(stream M) returns (M) {} }`,
		`edition = "2023"; message M { int32 n = 1 [features.field_presence = IMPLICIT]; int32 o = 2; reserved x; }`,
	}
	for name := range builtInDeclarations {
		texts = append(texts, builtInImport(name))
	}
	for _, text := range texts {
		original := parse(t, Protobuf, text)
		descriptor, _ := original.Serialized()
		printed, err := parse(t, Protobuf, descriptor).StoredText()
		if err != nil {
			t.Fatalf("%s: %v", original.Declarations(false), err)
		}
		if again, _ := parse(t, Protobuf, printed).Serialized(); again != descriptor || printed != original.Declarations(false) {
			t.Errorf("%s\nbecame\n%s", text, printed)
		}
	}
}

func TestIncompleteAndDamagedDescriptors(t *testing.T) {
	serialized, _ := parse(t, Protobuf, message("int32 a = 1; int32 b = 2;")).Serialized()
	for kind, want := range map[descriptorpb.FieldDescriptorProto_Type]string{descriptorpb.FieldDescriptorProto_TYPE_INT32: "", 68: "M.a"} {
		file := decodeDescriptor(serialized)
		for _, f := range file.MessageType[0].Field {
			f.JsonName, f.Type = nil, &kind
		}
		b, _ := proto.Marshal(file)
		_, err := Parse(Source{Format: Protobuf, Text: base64.StdEncoding.EncodeToString(b)}, nil)
		expect(t, kind.String(), err, want)
	}
}
