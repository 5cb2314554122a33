// SPDX-License-Identifier: Apache-2.0

package convert

import (
	"bytes"
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"gregor/connect"
	"gregor/internal/service/connect/datatest"
	"gregor/internal/testing/assert"
	"gregor/internal/testing/seeds"
)

func converter(class, registry string, settings ...string) connect.Converter {
	c := map[string]string{}
	for _, pair := range settings {
		name, value, _ := strings.Cut(pair, "=")
		c[name] = value
	}
	return assert.Must(New(class, c, Options{RegistryURL: registry}))
}

// outcome is the data as JSON, or the error.
func outcome(d connect.Data, err error) string {
	if err != nil {
		return "error: " + err.Error()
	}
	return string(assert.Must(AppendJSON(nil, d)))
}

// expect takes "error: TEXT" for any error that contains TEXT.
func expect(t *testing.T, input any, got, want string) {
	t.Helper()
	if part, failure := strings.CutPrefix(want, "error: "); got != want && (!failure || !strings.Contains(got, part)) {
		t.Errorf("%.200q\n got %.2000s\nwant %.2000s", fmt.Sprint(input), got, want)
	}
}

func TestPlainJSON(t *testing.T) {
	c := converter("Json", "", "schemas.enable= False ")
	for input, want := range map[string]string{
		"\ufeff {\"b\" : [1, 2.50, 007],\r\n\"a\":null}\r\n": `{"a":null,"b":[1,2.5,7]}`,
		"\xff\xfe[\x001\x00]\x00":                            `[1]`,
		`"\ud83d\ude00\ud83d\/\u0001"`:                       "\"😀\ufffd/\\u0001\"",
		`[23958446825181076828,1e400]`:                       `[23958446825181076828,1E+400]`,
		"":                                                   "null",
		`1e999999999`:                                        "error: more than 20000 digits",
		`{"a":1}{"a":2}`:                                     "error: expected the end at byte 7",
		`[1,]`:                                               "error: expected a value",
		`{"a":"b`:                                            "error: found the end",
		"\"caf\xe9\"":                                        "error: not valid UTF-8",
		"\x00\x00\x00\x00\x07\x02":                           "error: AvroConverter",
		strings.Repeat("[", 1<<20):                           "error: nested more than 500",
	} {
		expect(t, input, outcome(c.Decode("t", nil, []byte(input))), want)
	}
}

func TestEnvelopes(t *testing.T) {
	c := converter(JSONClass, "")
	const schema = `{"type":"struct","fields":[{"field":"n","type":"int8"},{"field":"s","type":"string","default":"x"}]}`
	for _, step := range [][2]string{
		{`{"schema":S,"payload":{"n":1}}`, `{"n":1,"s":"x"}`},
		{`{"schema":S,"payload":{"s":"y","other":[{}],"n":2.0}}`, `{"n":2,"s":"y"}`},
		{`{"schema":S,"payload":{"n":1},"more":1}`, "error: schemas.enable=false"},
		{`{"schema":S,"payload":{"n":300}}`, "error: field n: 300 is out of the range of int8"},
		{`{"schema":S,"payload":{"n":"1"}}`, "error: field n: expected an integer"},
		{`{"schema":S,"payload":{}}`, "error: field n: a required int8 is null"},
		{`{"payload":{"n":3},"schema":S}`, `{"n":3,"s":"x"}`},
		{`{"schema":{"type":"array"},"payload":[]}`, `error: needs "items"`},
		{`{"payload":[],"schema":` + strings.Repeat(`{"type":"array","default":[null,null,null,null],"items":`, 30) + `{"type":"int8","default":1}` + strings.Repeat("}", 31), "error: too large for its size"},
		{`{"n":1}`, "error: schemas.enable=false"},
	} {
		expect(t, step[0], outcome(c.Decode("t", nil, []byte(strings.Replace(step[0], "S", schema, 1)))), step[1])
	}
	fixed := converter(JSONClass, "", "schema.content="+schema)
	expect(t, "schema.content", outcome(fixed.Decode("t", nil, []byte(`{"n":1}`))), `{"n":1,"s":"x"}`)
}

// All records are written before any is read, since they share buffers.
func TestJSONKeepsGeneratedData(t *testing.T) {
	for seed := range seeds.All(t, 3, 10) {
		g, c := datatest.New(seed), converter(JSONClass, "", "replace.null.with.default=false")
		written := map[string][]byte{}
		for range 200 {
			d := g.Data()
			if err := d.Schema.Validate(d.Value); err != nil {
				t.Fatal(err)
			}
			written[datatest.Print(d)] = assert.Must(c.Encode("t", nil, d))
		}
		for want, b := range written {
			expect(t, seed, datatest.Print(assert.Must(c.Decode("t", nil, b))), want)
		}
	}
}

func TestHeadersKeepTheirText(t *testing.T) {
	c := simpleHeader{}
	for text, kind := range map[string]string{
		"7": "int8", "70000": "int32", "1.5": "float32", "0.1234567891": "float64", "1.50": "bytes",
		"true": "boolean", "2024-02-29": "int32", "[1,300]": "array", `{"a":"b"}`: "map",
		"007": "string", "10:30": "string", "12e3": "string", `[1,"a"]`: "string", "null": "string", "": "string",
	} {
		d := assert.Must(c.Decode("t", nil, []byte(text)))
		expect(t, text, d.Schema.Kind.String()+" "+string(assert.Must(c.Encode("t", nil, d))), kind+" "+text)
	}
}

func TestEmptyIsNotATombstone(t *testing.T) {
	for _, c := range []connect.Converter{stringConverter{}, byteArray{}, simpleHeader{}} {
		for _, b := range [][]byte{nil, {}} {
			if got := assert.Must(c.Encode("t", nil, assert.Must(c.Decode("t", nil, b)))); (got == nil) != (b == nil) {
				t.Errorf("%T turns %#v into %#v", c, b, got)
			}
		}
	}
}

func TestWrongSettings(t *testing.T) {
	for _, c := range [][4]string{
		{"Xml", "", "", "not a known converter"},
		{"Json", "decimal.format", "hex", "BASE64, NUMERIC"},
		{"Json", "schema.content", "{}", "schema.content"},
		{"String", "converter.encoding", "EUC-XX", "single-byte"},
		{"Avro", "", "", "schema.registry.url is not set"},
		{"Protobuf", "schema.registry.url", "localhost", "http://HOST:PORT"},
	} {
		_, err := New(c[0], map[string]string{c[1]: c[2]}, Options{})
		expect(t, c, outcome(connect.Data{}, err), "error: "+c[3])
	}
}

func FuzzJSON(f *testing.F) {
	g, c := datatest.New(1), converter(JSONClass, "")
	for range 20 {
		f.Add(assert.Must(c.Encode("t", nil, g.Data())))
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		if d, err := c.Decode("t", nil, b); err == nil {
			if out, err := c.Encode("t", nil, d); err == nil && out != nil && !json.Valid(out) {
				t.Errorf("wrote %s", out)
			}
		}
		if v, err := ParseJSON(b); err == nil && !json.Valid(assert.Must(AppendJSON(nil, connect.Data{Value: v}))) {
			t.Error("wrote invalid JSON")
		}
		b = bytes.ToValidUTF8(b, nil)
		expect(t, "header", HeaderText(assert.Must(simpleHeader{}.Decode("t", nil, b))), string(b))
	})
}
