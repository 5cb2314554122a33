// SPDX-License-Identifier: Apache-2.0

package protodata

import (
	"strings"
	"testing"

	"gregor/connect"
	"gregor/internal/schema"
	"gregor/internal/service/connect/datatest"
	"gregor/internal/testing/assert"
)

// newCodec returns the codec of the first message of a file.
func newCodec(t *testing.T, o Options, text string) *Codec {
	t.Helper()
	parsed, err := schema.Parse(schema.Source{Format: schema.Protobuf, Text: text}, nil)
	if err != nil {
		t.Fatalf("%s: %v", text, err)
	}
	return o.New(parsed.File().Messages().Get(0), 0)
}

func proto3(fields string) string {
	return `syntax = "proto3"; import "google/protobuf/timestamp.proto"; import "google/type/date.proto";
		message M { ` + fields + ` } message N { int32 a = 1; int32 b = 2; } enum E { X = 0; Y = 1; }`
}

// The bytes follow "Encoding" in Protobuf's documentation.
func TestEncodings(t *testing.T) {
	for _, c := range []struct{ name, schema, data, value string }{
		{"a varint", proto3("int32 a = 1;"), "\x08\x96\x01", "a=int32(150)"},
		{"a negative int32 has ten bytes", proto3("int32 a = 1;"), "\x08\xfe\xff\xff\xff\xff\xff\xff\xff\xff\x01", "a=int32(-2)"},
		{"zigzag", proto3("sint32 a = 1;"), "\x08\xff\xff\xff\xff\x0f", "a=int32(-2147483648)"},
		{"an unsigned int32 is widened", proto3("fixed32 a = 1;"), "\x0d\xff\xff\xff\xff", "a=int64(4294967295)"},
		{"a signed fixed32", proto3("sfixed32 a = 1;"), "\x0d\xff\xff\xff\xff", "a=int32(-1)"},
		{"a double", proto3("double a = 1;"), "\x09\x00\x00\x00\x00\x00\x00\xf8\x3f", "a=float64(3ff8000000000000)"},
		{"a string", proto3("string b = 2;"), "\x12\x07testing", "b=string(testing)"},
		{"a message", proto3("N c = 3;"), "\x1a\x03\x08\x96\x01", "c=struct(a=int32(150),b=int32(0))"},
		{"packed numbers", proto3("repeated int32 f = 6;"), "\x32\x06\x03\x8e\x02\x9e\xa7\x05", "f=array(int32(3),int32(270),int32(86942))"},
		{"zeros are absent", proto3("bool a = 1; string b = 2; N c = 3; E e = 4;"), "", "a=boolean(false),b=string(),c=null,e=string(X)"},
		{"an optional zero is present", proto3("optional int32 a = 1; optional int32 b = 2;"), "\x08\x00", "a=int32(0),b=null"},
		{"a map", proto3("map<string, int32> g = 7;"), "\x3a\x05\x0a\x01k\x10\x02", "g=map(string(k)=int32(2))"},
		{"an enum", proto3("E e = 1;"), "\x08\x01", "e=string(Y)"},
		{"an unknown number of an enum", proto3("E e = 1;"), "\x08\x07", "e=string(7)"},
		{"a oneof", proto3("oneof o { int32 a = 1; bool b = 2; }"), "\x10\x00", "o=struct(a=null,b=boolean(false))"},
		{"a timestamp", proto3("google.protobuf.Timestamp t = 1;"), "\x0a\x06\x08\x01\x10\xc0\x84\x3d", "t=time(1001)"},
		{"a date", proto3("google.type.Date d = 1;"), "\x0a\x07\x08\xb2\x0f\x10\x01\x18\x02", "d=time(86400000)"},
		{"a group", "message M { optional group G = 8 { optional int32 a = 1; } }", "\x43\x08\x02\x44", "g=struct(a=int32(2))"},
	} {
		codec := newCodec(t, Options{}, c.schema)
		d, err := codec.Decode([]byte(c.data))
		assert.Result(t, c.name, datatest.PrintValue(d.Value), err, "struct("+c.value+")")
		written, err := codec.Append(nil, d.Value)
		assert.Result(t, c.name, string(written), err, c.data)
	}
}

func TestDataThatIsOnlyRead(t *testing.T) {
	for _, c := range []struct{ name, schema, data, want string }{
		{"the last value wins", proto3("int32 a = 1;"), "\x08\x01\x08\x02", "struct(a=int32(2))"},
		{"the last member of a oneof wins", proto3("oneof o { int32 a = 1; int32 b = 2; }"), "\x10\x01\x08\x02", "struct(o=struct(a=int32(2),b=null))"},
		{"messages are merged", proto3("N n = 1;"), "\x0a\x02\x08\x01\x0a\x02\x10\x02", "struct(n=struct(a=int32(1),b=int32(2)))"},
		{"packed and single numbers are joined", proto3("repeated int32 a = 1;"), "\x08\x01\x0a\x01\x02", "struct(a=array(int32(1),int32(2)))"},
		{"unknown fields are skipped", proto3("int32 a = 1;"), "\x12\x01x\x08\x01", "struct(a=int32(1))"},
		{"an entry without key and value", proto3("map<int32, N> m = 1;"), "\x0a\x00", "struct(m=map(int32(0)=struct(a=int32(0),b=int32(0))))"},
		{"a recursive message", proto3("M m = 1;"), "\x0a\x00", "struct(m=struct(m=null))"},
		{"another wire type", proto3("string a = 1;"), "\x08\x01", "error: field a: wire type 0 does not fit string"},
		{"a short string", proto3("string a = 1;"), "\x0a\x02x", "error: invalid Protobuf data"},
		{"a missing required field", "message M { required int32 a = 1; }", "", "error: field a: it is required"},
	} {
		d, err := newCodec(t, Options{}, c.schema).Decode([]byte(c.data))
		assert.Result(t, c.name, datatest.PrintValue(d.Value), err, c.want)
	}
}

func TestDeclaredDefaults(t *testing.T) {
	codec := newCodec(t, Options{IntEnums: true}, `message M { optional int32 a = 1 [default = -1]; optional uint32 b = 2 [default = 2];
		optional E c = 3 [default = Y]; optional string d = 4 [default = "x"]; } enum E { X = 0; Y = 5; }`)
	var defaults []any
	for _, f := range codec.root.schema.Fields {
		defaults = append(defaults, f.Schema.Default)
	}
	assert.Result(t, "defaults", datatest.PrintValue(defaults), nil, "array(int32(-1),int64(2),int32(5),string(x))")
}

func TestValuesWithoutASchemaAreWritten(t *testing.T) {
	type object = map[string]any
	const oneof = "oneof o { int32 a = 1; int32 b = 2; }"
	for _, c := range []struct {
		name, fields string
		value        any
		want         string
	}{
		{"a member of a oneof", oneof, object{"b": int64(1)}, "\x10\x01"},
		{"a oneof by its name", oneof, object{"o": object{"b": int64(1)}}, "\x10\x01"},
		{"two members of a oneof", oneof, object{"a": int64(1), "b": int64(1)}, "error: several fields of the oneof o"},
		{"milliseconds as a timestamp", "google.protobuf.Timestamp t = 1;", object{"t": int64(2000)}, "\x0a\x02\x08\x02"},
		{"a field is not dropped", "int32 a = 1;", object{"x": true}, `error: has no field "x"`},
		{"beyond an int32", "int32 a = 1;", object{"a": int64(1) << 31}, "error: does not fit Protobuf's int32"},
		{"below a uint32", "uint32 a = 1;", object{"a": int64(-1)}, "error: does not fit Protobuf's uint32"},
		{"an unknown symbol", "E e = 1;", object{"e": "Z"}, "error: does not fit Protobuf's enum"},
		{"null in a list", "repeated string a = 1;", object{"a": []any{nil}}, "error: cannot hold null"},
		{"a scalar for a list", "repeated string a = 1;", object{"a": "x"}, "error: does not fit Protobuf's repeated field"},
		{"a scalar for a message", "int32 a = 1;", "x", "error: does not fit Protobuf's M"},
	} {
		written, err := newCodec(t, Options{}, proto3(c.fields)).Append(nil, c.value)
		assert.Result(t, c.name, string(written), err, c.want)
	}
}

func TestDescribe(t *testing.T) {
	read := func(fields string) *connect.Schema { return newCodec(t, Options{}, proto3(fields)).root.schema }
	with := func(s *connect.Schema) *connect.Schema {
		return &connect.Schema{Kind: connect.KindStruct, Name: "shop.M", Fields: []connect.Field{{Name: "a", Schema: s}}}
	}
	text := &connect.Schema{Kind: connect.KindString, Optional: true}
	list := &connect.Schema{Kind: connect.KindArray, Elem: text}
	for _, c := range []struct {
		name    string
		options Options
		schema  *connect.Schema
		want    string
	}{
		{"numbers and types are kept", Options{}, read("sint64 a = 9; bytes b = 2;"), "message M { sint64 a = 9; bytes b = 2; }"},
		{"a oneof", Options{}, read("oneof o { int32 a = 1; bool b = 2; }"), "message M { oneof o { int32 a = 1; bool b = 2; } }"},
		{"an enum is declared once", Options{}, read("E a = 1; E b = 2;"), "message M { E a = 1; E b = 2; enum E { X = 0; Y = 1; } }"},
		{"an optional field", Options{Optionals: true}, with(text), "package shop; message M { optional string a = 1; }"},
		{
			"a wrapper", Options{Wrappers: true}, with(text),
			`package shop; import "google/protobuf/wrappers.proto"; message M { .google.protobuf.StringValue a = 1; }`,
		},
		{"a string as the whole", Options{RootWrapper: true}, text, "package google.protobuf; message StringValue { string value = 1; }"},
		{"a list as the whole", Options{RootWrapper: true}, list, "error: needs a struct"},
		{"a list of lists", Options{}, with(&connect.Schema{Kind: connect.KindArray, Elem: list}), "error: no arrays of arrays"},
		{"no schema", Options{}, nil, "error: the data has no schema"},
	} {
		file, _, err := c.options.Describe(c.schema)
		declarations := strings.TrimPrefix(strings.Join(strings.Fields(file), " "), `syntax = "proto3"; `)
		assert.Result(t, c.name, declarations, err, c.want)
	}
}

func TestGeneratedDataIsKept(t *testing.T) {
	g, o := datatest.New(1), Options{Optionals: true, KeepNull: true}
	emptyIsNull := strings.NewReplacer("array()", "null", "map()", "null")
	kept := 0
	for range 100 {
		s := g.Struct(2)
		v := g.Value(s)
		text, _, err := o.Describe(s)
		if err != nil {
			assert.Result(t, datatest.PrintSchema(s), "", err, "error: no arrays of arrays or maps")
			continue
		}
		codec := newCodec(t, o, text)
		written, err := codec.Append(nil, v)
		if err != nil {
			assert.Result(t, text, "", err, "error: an array cannot hold null")
			continue
		}
		back, err := codec.Decode(written)
		assert.Result(t, text, emptyIsNull.Replace(datatest.PrintValue(back.Value)), err, emptyIsNull.Replace(datatest.PrintValue(v)))
		kept++
	}
	if kept < 80 {
		t.Errorf("%d of 100 structs could be written, want at least 80", kept)
	}
}
