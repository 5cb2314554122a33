// SPDX-License-Identifier: Apache-2.0

package avrodata

import (
	"strings"
	"testing"

	"gregor/internal/schema"
	"gregor/internal/service/connect/convert/values"
	"gregor/internal/service/connect/datatest"
)

// FuzzDecode checks that a payload of any schema gives a value that is written as a valid payload with the same value.
func FuzzDecode(f *testing.F) {
	pair := `{"type":"record","name":"` + mapEntryName + `","fields":[{"name":"key","type":"int"},{"name":"value","type":"string"}]}`
	for _, seed := range [][2]string{
		{record(`{"name":"a","type":"long"},{"name":"b","type":["int","null","string"]},{"name":"c","type":"boolean"}`), "\x36\x04\x02a\x01"},
		{record(`{"name":"r","type":["null","R"],"default":null},{"name":"f","type":"float"}`), "\x00\x00\x00\xc0\x3f"},
		{`{"type":"map","values":{"type":"enum","name":"E","symbols":["A","B"]}}`, "\x02\x02k\x02\x00"},
		{`{"type":"array","items":{"type":"int","logicalType":"date"}}`, "\x01\x02\x06\x02\x36\x00"},
		{`{"type":"array","items":` + pair + `}`, "\x02\x02\x02v\x00"},
		{`{"type":"long","logicalType":"timestamp-millis"}`, "\xd0\x0f"},
		{`{"type":"int","connect.type":"int8"}`, "\x7f"},
		{fixedDecimal, "\xff\xff\x83"},
	} {
		f.Add(seed[0], []byte(seed[1]))
	}

	f.Fuzz(func(t *testing.T, text string, payload []byte) {
		parsed, err := schema.Parse(schema.Source{Text: text}, nil)
		if err != nil {
			return
		}
		codec := Options{KeepNull: true}.New(parsed.Avro(), 0)
		d, err := codec.DecodePayload(payload)
		// The validator is stricter, for example about UTF-8. A value without a schema does not name the branches of unions.
		if err != nil || parsed.Validate(payload, nil) != nil || !values.Finite(d.Schema) {
			return
		}

		// A decimal may have more digits than its precision allows.
		written, err := codec.AppendPayload(nil, d.Value)
		if err != nil && strings.Contains(text, "decimal") {
			return
		}
		if err != nil || parsed.Validate(written, nil) != nil {
			t.Fatalf("%x of %s is written as %x, %v; want a valid payload", payload, text, written, err)
		}
		back, err := codec.DecodePayload(written)
		if got, want := datatest.PrintValue(back.Value), datatest.PrintValue(d.Value); err != nil || got != want {
			t.Fatalf("%x of %s comes back as %s, %v; want %s", payload, text, got, err, want)
		}
	})
}
