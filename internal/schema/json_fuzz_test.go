// SPDX-License-Identifier: Apache-2.0

package schema

import (
	"bytes"
	"encoding/json"
	"math/big"
	"regexp"
	"strings"
	"testing"
)

const fuzzedDecimal = `{"type":"bytes","logicalType":"decimal","precision":18,"scale":2}`

// checkWritten checks that a payload which was made from JSON is valid, and that the style Exact keeps it.
func checkWritten(t *testing.T, s *Schema, text string, payload []byte, indexes []int) {
	if err := s.Validate(payload, indexes); err != nil {
		t.Fatalf("%q as %s is the invalid payload %x: %v", text, s.Text, payload, err)
	}
	exact, err := s.ToJSON(payload, indexes, Exact)
	if err != nil || !json.Valid(exact) {
		t.Fatalf("%q as %s is printed as %q, %v; want JSON", text, s.Text, exact, err)
	}

	back, backIndexes, err := s.FromDocument(Document{JSON: exact}, indexes)
	again, _ := s.ToJSON(back, backIndexes, Exact)
	// A decimal that is given as bytes may have more of them than its number needs.
	hasOneEncoding := s.Format == Avro && !strings.Contains(s.Text, `"decimal"`)
	if err != nil || !bytes.Equal(again, exact) || (hasOneEncoding && !bytes.Equal(back, payload)) {
		t.Fatalf("%q as %s is %s (%x), which comes back as %s (%x), %v", text, s.Text, exact, payload, again, back, err)
	}
}

// FuzzFromJSON gives any text to schemas with all kinds of types.
func FuzzFromJSON(f *testing.F) {
	var schemas []*Schema
	for _, c := range samples {
		schemas = append(schemas, parse(f, c.format, c.text))
		f.Add(uint8(len(schemas)-1), c.plain)
	}
	for _, c := range [][2]string{
		{`["null","int","long","float","double","string","bytes"]`, `{"float":1e-3}`},
		{`[` + fuzzedDecimal + `,"string",{"type":"int","logicalType":"date"}]`, `"12.50"`},
		{`{"type":"fixed","name":"F","size":3,"logicalType":"decimal","precision":6,"scale":2}`, `"-9.9"`},
		{`{"type":"bytes","logicalType":"big-decimal"}`, `1.5e3`},
		{`[{"type":"long","logicalType":"timestamp-nanos"},{"type":"int","logicalType":"time-millis"}]`, `"2026-12-26T15:04:05.5+01:00"`},
		{`[{"type":"map","values":["null","int"]},` + record(`{"name":"a","type":["int","R"],"default":1}`) + `]`, `{"R":{"a":{"a":2}}}`},
	} {
		schemas = append(schemas, parse(f, Avro, c[0]))
		f.Add(uint8(len(schemas)-1), c[1])
	}
	schemas = append(schemas, parse(f, Protobuf, message(`float f = 1; repeated M list = 2; bytes b = 3;`)+`message N { int64 n = 1; }`))
	f.Add(uint8(len(schemas)-1), `{"f":0.1,"list":[{"b":"YQ=="}]}`)
	f.Add(uint8(len(schemas)-1), `{"@type":"N","n":"5"}`)

	f.Fuzz(func(t *testing.T, which uint8, text string) {
		s := schemas[int(which)%len(schemas)]
		if payload, indexes, err := s.FromDocument(Document{JSON: []byte(text)}, nil); err == nil {
			checkWritten(t, s, text, payload, indexes)
		}
		if payload, indexes, err := s.FromWiderJSON([]byte(text), ""); err == nil {
			checkWritten(t, s, text, payload, indexes)
		}
	})
}

// FuzzAvroNumbers compares with package big: a long or a decimal takes exactly the numbers that it can hold, unchanged.
func FuzzAvroNumbers(f *testing.F) {
	for _, text := range []string{"0", "-0.0", "12.50", "1e3", "-9223372036854775808", "9999999999999999.99", "1200E-2"} {
		f.Add(text)
	}

	number := regexp.MustCompile(`^-?(0|[1-9]\d{0,40})(\.\d{1,40})?([eE][+-]?\d{1,2})?$`)
	long, decimal := parse(f, Avro, `"long"`), parse(f, Avro, fuzzedDecimal)
	f.Fuzz(func(t *testing.T, text string) {
		if !number.MatchString(text) {
			return
		}

		want, _ := new(big.Rat).SetString(text)
		cents := new(big.Rat).Mul(want, big.NewRat(100, 1))
		for s, fits := range map[*Schema]bool{
			long:    want.IsInt() && want.Num().IsInt64(),
			decimal: cents.IsInt() && len(strings.TrimPrefix(cents.Num().String(), "-")) <= 18,
		} {
			payload, err := s.FromJSON([]byte(text), nil)
			printed, _ := s.ToJSON(payload, nil, Plain)
			got, ok := new(big.Rat).SetString(string(printed))
			if (err == nil) != fits || (fits && (!ok || got.Cmp(want) != 0)) {
				t.Fatalf("%s as %s is %s, %v; it fits: %t", text, s.Text, printed, err, fits)
			}
		}
	})
}

// FuzzSchema checks that whatever is accepted as a schema of Avro or JSON makes only valid payloads.
func FuzzSchema(f *testing.F) {
	for _, c := range samples {
		if c.format != Protobuf {
			f.Add(c.text, c.plain)
		}
	}
	f.Add(record(`{"name":"a","type":`+fuzzedDecimal+`,"default":"1"},{"name":"b","type":{"type":"fixed","name":"F","size":1}}`), `{"b":"x"}`)
	f.Add(`{"$defs":{"a":{"oneOf":[{"enum":[1]},{"multipleOf":0.5}]}},"items":{"$ref":"#/$defs/a"},"maxItems":2}`, `[1.5]`)

	f.Fuzz(func(t *testing.T, source, text string) {
		for _, format := range []Format{Avro, JSON} {
			s, err := Parse(Source{Format: format, Text: source}, nil)
			if err != nil {
				continue
			}

			payload, err := s.FromJSON([]byte(text), nil)
			if invalid := s.Validate(payload, nil); err == nil && invalid != nil {
				t.Fatalf("%q as %s is the invalid payload %x: %v", text, source, payload, invalid)
			}
		}
	})
}
