// SPDX-License-Identifier: Apache-2.0

package schema

import (
	"strings"
	"testing"
)

func avroField(rest string) string { return record(`{"name":"a",` + rest + `}`) }

func avroRecordWith(attributes string) string {
	return `{"type":"record","name":"R","namespace":"n","fields":[]` + attributes + `}`
}

// The second text of each Avro pair is what Apache Avro 1.12 prints for the first. The order of Protobuf's
// declarations is that of Wire 5.3, or the one in which Java's serializers send a descriptor's content.
func TestJavasNotationMatches(t *testing.T) {
	const meta = `import "confluent/meta.proto"; `
	for _, c := range []struct {
		format        Format
		file, printed string
	}{
		{Avro, avroField(`"type":"double","default":0.00`), avroField(`"type":"double","default":0.0`)},
		{Avro, avroField(`"type":"double","default":0.0001`), avroField(`"type":"double","default":1.0E-4`)},
		{Avro, avroField(`"type":"double","default":1e2`), avroField(`"type":"double","default":100.0`)},
		{Avro, avroField(`"type":"double","default":"1.5"`), avroField(`"type":"double","default":1.5`)},
		{Avro, avroField(`"type":"double","default":0.12345678901234567890123`), avroField(`"type":"double","default":0.12345678901234568`)},
		{Avro, avroField(`"type":"long","default":-0`), avroField(`"type":"long","default":0`)},
		{Avro, avroField(`"type":"int","x":[1.50]`), avroField(`"type":"int","x":[1.5]`)},
		{Avro, avroField(`"type":"int","order":"ascending","aliases":[],"doc":null`), avroField(`"type":"int"`)},
		{Avro, avroField(`"type":"int","order":"DESCENDING"`), avroField(`"type":"int","order":"descending"`)},
		{Avro, avroField(`"type":"int","aliases":["z","b","z"]`), avroField(`"type":"int","aliases":["z","b"]`)},
		{Avro, avroField(`"type":{"type":"string","doc":"x"}`), avroField(`"type":"string"`)},
		{Avro, avroField(`"type":{"type":"array","items":"int","doc":"x","name":"q"}`), avroField(`"type":{"type":"array","items":"int"}`)},
		{Avro, avroField(`"type":{"type":"map","values":{"type":"int","doc":"x"}}`), avroField(`"type":{"type":"map","values":"int"}`)},
		{Avro, avroField(`"type":["null",{"type":"R","doc":"x"}]`), avroField(`"type":["null","R"]`)},
		{Avro, `{"type":"enum","name":"E","symbols":["A"],"default":null,"aliases":[]}`, `{"type":"enum","name":"E","symbols":["A"]}`},
		{Avro, avroRecordWith(`,"aliases":["n.Old","m.B","Old"]`), avroRecordWith(`,"aliases":["Old","m.B"]`)},
		{Avro, avroRecordWith(`,"aliases":[],"doc":null`), avroRecordWith("")},
		{JSON, `{"maximum":1e2,"minimum":0.50}`, `{"maximum":1E+2,"minimum":0.5}`},
		{Protobuf, message(`oneof o { int32 a = 1; } int32 b = 2;`), message(`int32 b = 2; oneof o { int32 a = 1; }`)},
		{Protobuf, message(`message A {} map<string,int32> m = 1; int32 b = 0x10;`), message(`map<string, int32> m = 1; int32 b = 16; message A {}`)},
		{Protobuf, `message M { optional group G = 1 {} optional int32 b = 2; }`, `message M { optional int32 b = 2; optional group G = 1 {} }`},
		{
			Protobuf, message(`map<string, M> my_map = 1; message A {}`),
			message(`repeated .M.MyMapEntry my_map = 1; message A {} message MyMapEntry { option map_entry = true; string key = 1; .M value = 2; }`),
		},
		{
			Protobuf, `syntax = "proto3"; ` + meta + `message M { int32 a = 1 [(confluent.field_meta).params = {key: "k", value: "v"}]; }`,
			message(`int32 a = 1 [(confluent.field_meta) = { params: [ { value: "v", key: "k" } ] }];`),
		},
	} {
		file, printed := parse(t, c.format, c.file), parse(t, c.format, c.printed)
		if !printed.Matcher(false)(file) {
			t.Errorf("%s does not find %s", c.printed, c.file)
		}
		stored, err := printed.StoredText()
		if err != nil || strings.Contains(stored, "map_entry") ||
			(strings.Contains(stored, "_meta") && !strings.Contains(stored, metaFile)) {
			t.Errorf("%s is stored as %s, %v; want a text that protoc compiles", c.printed, stored, err)
		}
	}
}

func TestOtherSchemasDoNotMatch(t *testing.T) {
	for _, c := range []struct {
		format Format
		a, b   string
	}{
		{Avro, avroField(`"type":"long","default":9007199254740993`), avroField(`"type":"long","default":9007199254740992`)},
		{Avro, avroField(`"type":"string","default":"1.0"`), avroField(`"type":"string","default":"1.00"`)},
		{Avro, avroField(`"type":"int","order":"descending"`), avroField(`"type":"int"`)},
		{Avro, avroField(`"type":"int","doc":""`), avroField(`"type":"int"`)},
		{Avro, avroField(`"type":{"type":"int","logicalType":"date"}`), avroField(`"type":"int"`)},
		{Avro, avroRecordWith(`,"aliases":["m.Old"]`), avroRecordWith(`,"aliases":["Old"]`)},
		{JSON, `{"maximum":1.00000000000000000001}`, `{"maximum":1}`},
		{Protobuf, message(`int32 a = 1; int32 b = 2;`), message(`int32 b = 2; int32 a = 1;`)},
		{Protobuf, message(`message A {} message B {}`), message(`message B {} message A {}`)},
		{Protobuf, message(`oneof o { int32 a = 1; } int32 b = 2;`), message(`oneof o { int32 a = 1; int32 b = 2; }`)},
	} {
		if parse(t, c.format, c.a).Matcher(false)(parse(t, c.format, c.b)) {
			t.Errorf("%s finds %s", c.a, c.b)
		}
	}
	descriptor, _ := parse(t, Protobuf, message(`map<string, M> m = 1; message A {}`)).Serialized()
	if parse(t, Protobuf, descriptor).Matcher(false)(parse(t, Protobuf, message(`message A {} map<string, M> m = 1;`))) {
		t.Error("a descriptor finds a file in which its message indexes mean other messages")
	}
}

func TestFaultsInJavasDialectAreRefused(t *testing.T) {
	for fields, want := range map[string]string{
		`repeated MEntry m = 1; message MEntry { option map_entry = true; double key = 1; M value = 2; }`: "invalid",
		`Missing a = 1 [(confluent.field_meta).doc = "x"];`:                                               "Missing",
		`int32 a = 1 [(confluent.field_meta).doc = "x"]; int32 b = 1;`:                                    "conflict",
		`int32 a = 1 [(other.field_meta).doc = "x"];`:                                                     "other.field_meta",
	} {
		_, err := Parse(Source{Format: Protobuf, Text: message(fields)}, nil)
		expect(t, fields, err, want)
	}
}

func TestInvalidDecimalIsBytes(t *testing.T) {
	for _, attributes := range []string{
		`"type":"bytes","precision":0,"scale":127`, `"type":"bytes"`, `"type":"bytes","precision":2,"scale":3`,
		`"type":"bytes","precision":2,"scale":-1`, `"type":"fixed","name":"F","size":1,"precision":3`,
		`"type":"bytes","precision":"4","scale":"2"`,
	} {
		s := parse(t, Avro, `{"logicalType":"decimal",`+attributes+`}`)
		payload, err := s.FromJSON([]byte(`"a"`), nil)
		text, _ := s.ToJSON(payload, nil, Plain)
		if s.Defect() != nil || err != nil || string(text) != `"a"` {
			t.Errorf("%s: %s, %v, defect %v; want the bytes \"a\"", attributes, text, err, s.Defect())
		}
	}
}

func TestMisnamedAvroFieldIsRefused(t *testing.T) {
	s := parse(t, Avro, record(`{"name":"a","type":["null","string"],"default":null},{"name":"r","type":["null","R"],"default":null},
		{"name":"l","type":{"type":"array","items":{"type":"map","values":"R"}},"default":[]}`))
	for text, want := range map[string]string{
		`{"a":{"string":"x"},"r":{"R":{"a":"x"}},"l":[{"k":{}}]}`: "",
		`{"r":{"a":"x"},"unknown":null}`:                          "",
		`{"b":"x"}`:                                               `no field "b"`,
		`{"r":{"b":"x"}}`:                                         `no field "b"`,
		`{"r":{"R":{"b":"x"}}}`:                                   `no field "b"`,
		`{"l":[{"k":{"b":"x"}}]}`:                                 `at "l.k"`,
	} {
		_, err := s.FromJSON([]byte(text), nil)
		expect(t, text, err, want)
	}
}
