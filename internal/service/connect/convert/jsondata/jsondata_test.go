// SPDX-License-Identifier: Apache-2.0

package jsondata

import (
	"cmp"
	"strconv"
	"strings"
	"testing"

	"gregor/connect"
	"gregor/internal/service/connect/datatest"
	"gregor/internal/testing/assert"
)

func mustParseSchema(t *testing.T, text string) *connect.Schema {
	t.Helper()
	s, err := Format{}.ParseSchema(text)
	if err != nil {
		t.Fatalf("%s: %v", text, err)
	}
	return s
}

const (
	decimalSchema = `{"type":"bytes","name":"org.apache.kafka.connect.data.Decimal","parameters":{"scale":"2"}}`
	numberedMap   = `{"type":"map","keys":{"type":"int8"},"values":{"type":"string"}}`
	withDefault   = `{"type":"struct","fields":[{"field":"a","type":"int8","optional":true,"default":7}]}`
	// union has the members {a}, {a, b} and int8.
	union = `{"type":"struct","name":"io.confluent.connect.json.OneOf","fields":[
		{"field":"0","optional":true,"type":"struct","fields":[{"field":"a","type":"int8"}]},
		{"field":"1","optional":true,"type":"struct","fields":[{"field":"a","type":"int8"},{"field":"b","type":"int8"}]},
		{"field":"2","optional":true,"type":"int8"}]}`
)

// The forms are those of Kafka's JsonConverter, and of KIP-481 for decimals.
func TestValuesAreReadAndWritten(t *testing.T) {
	for _, c := range []struct {
		name         string
		format       Format
		schema, text string
		// value is in the form of datatest.PrintValue. written is empty if it is the same as text.
		value, written string
	}{
		{"the least int64", Format{}, `{"type":"int64"}`, "-9223372036854775808", "int64(-9223372036854775808)", ""},
		{"a whole number with an exponent", Format{}, `{"type":"int16"}`, "3e2", "int16(300)", "300"},
		{"a fraction for an integer", Format{}, `{"type":"int16"}`, "1.5", "error: 1.5 is not an int16", ""},
		{"beyond an int8", Format{}, `{"type":"int8"}`, "128", "error: out of the range of int8", ""},
		{"beyond a float", Format{}, `{"type":"float"}`, "1e39", "error: out of the range of float32", ""},
		{"infinity", Format{}, `{"type":"double"}`, `"-Infinity"`, "float64(fff0000000000000)", ""},
		{"a number for a boolean", Format{}, `{"type":"boolean"}`, "1", "error: expected true or false", ""},
		{"base64 without padding", Format{}, `{"type":"bytes"}`, `"Zm9vYg"`, "bytes(Zm9vYg==)", `"Zm9vYg=="`},
		{"no base64", Format{}, `{"type":"bytes"}`, `"?"`, "error: base64", ""},
		{"a decimal in base64", Format{}, decimalSchema, `"AJw="`, "decimal(1.56)", ""},
		{"a decimal as a number", Format{NumericDecimals: true}, decimalSchema, "1.56", "decimal(1.56)", ""},
		{"a date", Format{}, `{"type":"int32","name":"org.apache.kafka.connect.data.Date"}`, "10000", "time(864000000000)", ""},
		{"a map as pairs", Format{}, numberedMap, `[[1,"a"],[2,"b"]]`, "map(int8(1)=string(a),int8(2)=string(b))", ""},
		{"three in a pair", Format{}, numberedMap, `[[1,"a",{}]]`, "error: found 3 elements", ""},
		{"a map as entries", Format{JSONSchema: true}, numberedMap, `[{"key":1,"value":"a"}]`, "map(int8(1)=string(a))", ""},
		{"null takes the default", Format{}, withDefault, `{"a":null,"other":[1]}`, "struct(a=int8(7))", `{"a":7}`},
		{"null is kept", Format{KeepNull: true}, withDefault, `{"a":null}`, "struct(a=null)", ""},
		{"no text", Format{}, `{"type":"string"}`, " ", "error: a required string is null", ""},
		{"a scalar in a union", Format{JSONSchema: true}, union, "5", "struct(0=null,1=null,2=int8(5))", ""},
		{"the member that loses nothing", Format{JSONSchema: true}, union, `{"a":1,"b":2}`, "struct(0=null,1=struct(a=int8(1),b=int8(2)),2=null)", ""},
		{"else the first member", Format{JSONSchema: true}, union, `{"a":1,"c":2}`, "struct(0=struct(a=int8(1)),1=null,2=null)", `{"a":1}`},
		{"no member", Format{JSONSchema: true}, union, `"x"`, "error: fits no alternative", ""},
		{"without a schema", Format{}, "null", `{"b":[007,true,"\t"],"a":null}`, "map(string(a)=null,string(b)=array(int64(7),boolean(true),string(\t)))", `{"a":null,"b":[7,true,"\t"]}`},
		{"beyond an int64", Format{}, "null", "9223372036854775808", "decimal(9223372036854775808)", ""},
		{"two values", Format{}, "null", "1 2", "error: expected the end at byte 2", ""},
		{"too deep", Format{}, "null", strings.Repeat("[", 501), "error: nested more than 500", ""},
	} {
		s := mustParseSchema(t, c.schema)
		v, err := c.format.Decode(c.text, s)
		if err != nil {
			assert.Result(t, c.name, "", err, c.value)
			continue
		}
		assert.Result(t, c.name, datatest.PrintValue(v), nil, c.value)
		written, err := c.format.Append(nil, s, v)
		assert.Result(t, c.name, string(written), err, cmp.Or(c.written, c.text))
	}
}

func TestText(t *testing.T) {
	for data, want := range map[string]string{
		"\ufeff[]":               "[]",
		"\xff\xfe\xff\xfe1\x00":  "1",
		"\xfe\xff\x00[\x00]":     "[]",
		"\"\xe9\"":               "error: not valid UTF-8",
		"\x00\x00\x00\x00\x01{}": "error: AvroConverter",
	} {
		got, err := Text([]byte(data))
		assert.Result(t, strconv.Quote(data), got, err, want)
	}
}

func TestEnvelopeIsWrittenAsByKafka(t *testing.T) {
	const text = `{"schema":{"type":"struct","fields":[{"type":"int32","optional":true,"default":3,"field":"n"}],` +
		`"optional":false,"name":"R","version":2,"doc":"D","parameters":{"k":"v"}},"payload":{"n":1}}`
	var e Envelope
	d, err := e.Decode(text)
	if err != nil {
		t.Fatal(err)
	}
	written, err := e.Append(nil, d)
	assert.Result(t, "the envelope", string(written), err, text)
}

func TestInvalidEnvelopes(t *testing.T) {
	for text, want := range map[string]string{
		`[]`:              "schemas.enable=false",
		`{"schema":null}`: "schemas.enable=false",
		`{"schema":null,"payload":1,"payload":2}`:                              "schemas.enable=false",
		`{"schema":{"type":"int"},"payload":1}`:                                `found "int"`,
		`{"schema":{"type":"map","values":{"type":"int8"}},"payload":{}}`:      `needs "keys"`,
		`{"schema":{"type":"struct"},"payload":{}}`:                            `needs the array "fields"`,
		`{"schema":{"type":"struct","fields":[{"type":"int8"}]},"payload":{}}`: "field 1 of a struct needs a name",
	} {
		_, err := new(Envelope).Decode(text)
		assert.Result(t, text, "", err, "error: "+want)
	}
}

// Each record is read twice, because the second time the schema is recognised by its text.
func TestEnvelopesKeepGeneratedData(t *testing.T) {
	g, e := datatest.New(1), Envelope{Format: Format{KeepNull: true}}
	for i := range 300 {
		d := g.Data()
		written, err := e.Append(nil, d)
		if err != nil {
			t.Fatalf("record %d: %v", i, err)
		}
		for range 2 {
			back, err := e.Decode(string(written))
			assert.Result(t, string(written), datatest.Print(back), err, datatest.Print(d))
		}
	}
}

func TestGuess(t *testing.T) {
	for text, want := range map[string]string{
		"-128":                     "int8(-128)",
		"128":                      "int16(128)",
		"2147483648":               "int64(2147483648)",
		"1.5":                      "float32(3ff8000000000000)",
		"1.50":                     "decimal(1.50)",
		"false":                    "boolean(false)",
		"1970-01-02":               "time(86400000)",
		"00:00:01.500Z":            "time(1500)",
		"2024-05-06T07:08:09.123Z": "time(1714979289123)",
		"[1,300]":                  "array(int16(1),int16(300))",
		`{"a":["b"]}`:              "map(string(a)=array(string(b)))",
		"007":                      "string(007)",
		"2024-02-30":               "string(2024-02-30)",
		"[]":                       "string([])",
	} {
		assert.Result(t, text, datatest.PrintValue(Guess(text).Value), nil, want)
	}
}
