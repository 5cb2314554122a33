// SPDX-License-Identifier: Apache-2.0

package avrodata

import (
	"testing"
	"time"

	"gregor/connect"
	"gregor/internal/schema"
	"gregor/internal/schema/avro"
	"gregor/internal/service/connect/datatest"
	"gregor/internal/testing/assert"
)

func newCodec(t *testing.T, o Options, text string) *Codec {
	t.Helper()
	root, err := avro.Parse(text)
	if err != nil {
		t.Fatalf("%s: %v", text, err)
	}
	return o.New(root, 0)
}

func record(fields string) string { return `{"type":"record","name":"R","fields":[` + fields + `]}` }

const fixedDecimal = `{"type":"fixed","name":"D","size":3,"logicalType":"decimal","precision":6,"scale":2}`

// The bytes follow "Binary Encoding" and "Logical Types" in Avro's specification.
func TestEncodings(t *testing.T) {
	for _, c := range []struct{ name, schema, data, value string }{
		{"an int", `"int"`, "\x80\x01", "int32(64)"},
		{"an int8", `{"type":"int","connect.type":"int8"}`, "\x7f", "int8(-64)"},
		{"a boolean", `"boolean"`, "\x01", "boolean(true)"},
		{"a float", `"float"`, "\x00\x00\xc0\x3f", "float32(3ff8000000000000)"},
		{"a record", record(`{"name":"a","type":"long"},{"name":"b","type":"string"}`), "\x36\x06foo", "struct(a=int64(27),b=string(foo))"},
		{"an array", `{"type":"array","items":"long"}`, "\x04\x06\x36\x00", "array(int64(3),int64(27))"},
		{"a map", `{"type":"map","values":"int"}`, "\x02\x02k\x04\x00", "map(string(k)=int32(2))"},
		{"an enum", `{"type":"enum","name":"E","symbols":["A","B","C","D"]}`, "\x06", "string(D)"},
		{"null in a union", `["null","string"]`, "\x00", "null"},
		{"a string in a union", `["null","string"]`, "\x02\x02a", "string(a)"},
		{"a branch after null", `["int","null","string"]`, "\x04\x02a", "struct(int=null,string=string(a))"},
		{"a fixed", `{"type":"fixed","name":"F","size":3}`, "foo", "bytes(Zm9v)"},
		{"a fixed whose size is in quotes", `{"type":"fixed","name":"F","size":"3"}`, "foo", "bytes(Zm9v)"},
		{"a decimal", `{"type":"bytes","logicalType":"decimal","precision":4,"scale":2}`, "\x04\x00\x9c", "decimal(1.56)"},
		{"the sign of a fixed decimal is extended", fixedDecimal, "\xff\xff\x83", "decimal(-1.25)"},
		{"a date", `{"type":"int","logicalType":"date"}`, "\x01", "time(-86400000)"},
		{"a time", `{"type":"int","logicalType":"time-millis"}`, "\xd0\x0f", "time(1000)"},
		{"a timestamp", `{"type":"long","logicalType":"timestamp-millis"}`, "\xd0\x0f", "time(1000)"},
		{"a recursive record", record(`{"name":"r","type":["null","R"]}`), "\x02\x00", "struct(r=struct(r=null))"},
	} {
		codec := newCodec(t, Options{}, c.schema)
		d, err := codec.Decode([]byte(c.data))
		assert.Result(t, c.name, datatest.PrintValue(d.Value), err, c.value)
		written, err := codec.Append(nil, d.Value)
		assert.Result(t, c.name, string(written), err, c.data)
	}
}

func TestDataThatIsOnlyRead(t *testing.T) {
	for _, c := range []struct{ name, schema, data, want string }{
		{"two blocks, one with its size", `{"type":"array","items":"int"}`, "\x01\x02\x06\x02\x36\x00", "array(int32(3),int32(27))"},
		{"beyond an int", `"int"`, "\x80\x80\x80\x80\x10", "error: out of the range of int32"},
		{"no such branch", `["null","int"]`, "\x04", "error: the union has no index 2"},
		{"a short double", `"double"`, "\x00", "error: ends too early"},
		{"a byte too many", `"int"`, "\x00\x00", "error: 1 bytes are left"},
		{"billions of nulls", `{"type":"array","items":"null"}`, "\xfe\xff\xff\xff\x7f\x00", "error: too many values"},
	} {
		d, err := newCodec(t, Options{}, c.schema).Decode([]byte(c.data))
		assert.Result(t, c.name, datatest.PrintValue(d.Value), err, c.want)
	}
}

func TestValuesWithoutASchemaAreWritten(t *testing.T) {
	type object = map[string]any
	defaults := record(`{"name":"n","type":"int","default":1},{"name":"b","type":"bytes","default":"\u00ff"}`)
	for _, c := range []struct {
		name, schema string
		value        any
		want         string
	}{
		{"missing fields take their defaults", defaults, object{}, "\x02\x02\xff"},
		{"a field is not dropped", defaults, object{"x": true}, `error: has no field "x"`},
		{"a missing field without a default", record(`{"name":"n","type":"int"}`), object{}, "error: field n: "},
		{"beyond an int", `"int"`, int64(1) << 31, "error: does not fit Avro's int"},
		{"an integer as a double", `"double"`, int64(2), "\x00\x00\x00\x00\x00\x00\x00\x40"},
		{"the branch of the same type is preferred", `["double","long"]`, int64(1), "\x02\x02"},
		{"else the first that fits", `["string","int"]`, int64(1), "\x02\x02"},
		{"no branch fits", `["string","int"]`, true, "error: does not fit Avro's union"},
		{"an unknown symbol", `{"type":"enum","name":"E","symbols":["A"]}`, "B", "error: does not fit Avro's E"},
		{"a time in microseconds", `{"type":"long","logicalType":"timestamp-micros"}`, time.UnixMicro(64), "\x80\x01"},
		{"a decimal that is too long", fixedDecimal, int64(1) << 40, "error: does not fit Avro's D"},
		{"a list for a map", `{"type":"map","values":"int"}`, []any{}, "error: does not fit Avro's map"},
		{"invalid UTF-8", `"string"`, "\xff", "\x06\ufffd"},
	} {
		written, err := newCodec(t, Options{}, c.schema).Append(nil, c.value)
		assert.Result(t, c.name, string(written), err, c.want)
	}
}

func TestPayloadOfBytesHasNoLength(t *testing.T) {
	codec := newCodec(t, Options{}, `"bytes"`)
	written, err := codec.AppendPayload([]byte("prefix:"), []byte("foo"))
	assert.Result(t, "written", string(written), err, "prefix:foo")
	d, err := codec.DecodePayload([]byte("foo"))
	assert.Result(t, "read", datatest.PrintValue(d.Value), err, "bytes(Zm9v)")
}

func TestDescribe(t *testing.T) {
	withFields := func(s *connect.Schema, names ...string) *connect.Schema {
		outer := &connect.Schema{Kind: connect.KindStruct, Name: "R"}
		for _, name := range names {
			outer.Fields = append(outer.Fields, connect.Field{Name: name, Schema: s})
		}
		return outer
	}
	read := func(text string) *connect.Schema { return newCodec(t, Options{}, text).schema }
	const enum = `{"type":"enum","name":"E","namespace":"x","symbols":["A","B"]}`
	const fixed = `{"type":"fixed","name":"F","size":2}`
	optional := &connect.Schema{Kind: connect.KindInt32, Optional: true}
	o := Options{NoMetadata: true, Enhanced: true, Scrub: true}
	for _, c := range []struct {
		name   string
		schema *connect.Schema
		want   string
	}{
		{"an optional field", withFields(optional, "a"), record(`{"name":"a","type":["null","int"],"default":null}`)},
		{
			"a default belongs to the first branch",
			withFields(&connect.Schema{Kind: connect.KindBytes, Optional: true, Default: []byte{0xff}}, "a"),
			record(`{"name":"a","type":["bytes","null"],"default":"ÿ"}`),
		},
		{"a name is defined once", withFields(read(enum), "a", "b"), record(`{"name":"a","type":` + enum + `},{"name":"b","type":"x.E"}`)},
		{"a fixed", read(fixed), fixed},
		{"a union", read(`["null","int","string"]`), `["null","int","string"]`},
		{
			"the defaults of collections",
			read(record(`{"name":"m","type":{"type":"map","values":{"type":"array","items":"int"}},"default":{"k":[1]}}`)),
			record(`{"name":"m","type":{"type":"map","values":{"type":"array","items":"int"}},"default":{"k":[1]}}`),
		},
		{"a decimal", connect.DecimalSchema(2), `{"type":"bytes","logicalType":"decimal","precision":64,"scale":2}`},
		{"names that collide", withFields(optional, "a b", "a-b"), `error: two fields have the Avro name "a_b"`},
		{"an incomplete schema", &connect.Schema{Kind: connect.KindArray}, "error: incomplete"},
	} {
		text, _, err := o.Describe(c.schema)
		assert.Result(t, c.name, text, err, c.want)
	}
}

// The registry removes the defaults of such a schema to compile it. The converter still needs the valid ones.
func TestValidDefaultsOfASchemaWithAnInvalidOne(t *testing.T) {
	text := record(`{"name":"a","type":"int","default":null},{"name":"b","type":"int","default":3}`)
	parsed, err := schema.Parse(schema.Source{Text: text}, nil)
	if err != nil || parsed.Defect() == nil {
		t.Fatalf("error %v, want only a defect", err)
	}
	written, err := Options{}.New(parsed.Avro(), 1).Append(nil, map[string]any{"a": int64(1)})
	assert.Result(t, "the default of b", string(written), err, "\x02\x06")
}

// The registry's validator, which shares only the primitives, judges what is written.
func TestGeneratedDataIsKept(t *testing.T) {
	g, o := datatest.New(1), Options{KeepNull: true}
	for range 300 {
		d := g.Data()
		text, _, err := o.Describe(d.Schema)
		if err != nil {
			t.Fatal(err)
		}
		parsed, err := schema.Parse(schema.Source{Text: text}, nil)
		if err != nil {
			t.Fatalf("%s: %v", text, err)
		}
		codec := o.New(parsed.Avro(), 0)
		written, err := codec.Append(nil, d.Value)
		if err != nil {
			t.Fatalf("%s: %v", text, err)
		}
		if err := parsed.Validate(written, nil); err != nil {
			t.Fatalf("%s: %v", text, err)
		}
		back, err := codec.Decode(written)
		assert.Result(t, text, datatest.Print(back), err, datatest.Print(d))
	}
}
