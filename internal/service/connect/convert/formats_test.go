// SPDX-License-Identifier: Apache-2.0

package convert

import (
	"testing"

	"gregor/connect"
	"gregor/internal/testing/assert"
)

// The bytes are those of Kafka's serializers: big-endian numbers, and text in the character set.
func TestNumbersAndText(t *testing.T) {
	for _, c := range []struct{ class, setting, data, want string }{
		{"Short", "", "\xff\xfe", "-2"},
		{"Integer", "", "\x00\x00\x01\x02", "258"},
		{"Long", "", "\x7f\xff\xff\xff\xff\xff\xff\xff", "9223372036854775807"},
		{"Float", "", "\x3f\xc0\x00\x00", "1.5"},
		{"Double", "", "\xc0\x04\x00\x00\x00\x00\x00\x00", "-2.5"},
		{"Boolean", "", "\x01", "true"},
		{"Boolean", "", "\x02", "error: the byte 0 or 1"},
		{"Integer", "", "\x01", "error: reads 4 bytes, found 1"},
		{"String", "converter.encoding=UTF-16", "\xfe\xff\x20\xac", `"€"`},
		{"String", "converter.encoding=UTF-16LE", "\xac\x20", `"€"`},
		{"String", "converter.encoding=cp1252", "\x80", `"€"`},
		{"String", "converter.encoding=latin1", "\xe9", `"é"`},
		{"String", "converter.encoding=Latin15", "\xa4", `"€"`},
	} {
		converter := converter(c.class, "", c.setting)
		d, err := converter.Decode("t", nil, []byte(c.data))
		expect(t, c, outcome(d, err), c.want)
		if err == nil {
			expect(t, c, string(assert.Must(converter.Encode("t", nil, d))), c.data)
		}
	}
}

func TestValuesThatCannotBeWritten(t *testing.T) {
	for _, c := range []struct{ class, setting, want string }{
		{"Long", "", "writes only int64, found string"},
		{"ByteArray", "", "writes only bytes, found string"},
		{"String", "converter.encoding=ISO-8859-1", "cannot be written in ISO 8859-1"},
	} {
		_, err := converter(c.class, "", c.setting).Encode("t", nil, connect.Data{Value: "€"})
		expect(t, c, outcome(connect.Data{}, err), "error: "+c.want)
	}
}

func TestAppendAvro(t *testing.T) {
	d := oneField("my-db.t", "a b")
	const want = `{"type":"record","name":"t","namespace":"my_db","fields":[{"name":"a_b","type":"boolean"}],"connect.name":"my-db.t"}`
	expect(t, "the schema", assert.Must(AvroSchema(d.Schema)), want)
	expect(t, "a record", string(assert.Must(AppendAvro([]byte("before"), d))), "before\x01")

	d.Value = "no struct"
	kept, err := AppendAvro([]byte("before"), d)
	expect(t, "a wrong value", outcome(d, err), "error: does not fit")
	expect(t, "the buffer after an error", string(kept), "before")
}

func TestVerbatim(t *testing.T) {
	text, bytes := converter("String", ""), converter("ByteArray", "")
	for _, c := range []struct {
		name       string
		key, value connect.Converter
		want       string
	}{
		{"text", converter("Json", ""), text, "string"},
		{"bytes", text, bytes, "bytes"},
		{"another character set", text, converter("String", "", "converter.encoding=UTF-16"), ""},
		{"JSON", text, converter("Json", ""), ""},
		{"a key of another converter", converter("Long", ""), text, ""},
	} {
		got := ""
		if kind, ok := Verbatim(c.key, c.value); ok {
			got = kind.String()
		}
		expect(t, c.name, got, c.want)
	}
}
