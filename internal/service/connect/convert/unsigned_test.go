// SPDX-License-Identifier: Apache-2.0

package convert

import (
	"fmt"
	"strings"
	"testing"

	"gregor/internal/schema"
	"gregor/internal/testing/assert"
)

func TestALargeUnsignedNumberIsRightOrReported(t *testing.T) {
	const largest = "18446744073709551615"
	url, registry := startRegistry(t)
	for i, c := range [][2]string{
		{"uint64 n=1;", `{"n":N}`},
		{"repeated fixed64 n=1;", `{"n":[1,N,2]}`},
		{"map<uint64,string> n=1;", `{"n":{N:"a"}}`},
		{"map<string,uint64> n=1;", `{"n":{"a":N,"b":1}}`},
		{"oneof o { uint64 n=1; string s=2; }", `{"n":N}`},
		{"google.protobuf.UInt64Value n=1;", `{"n":N}`},
		{"uint64 n=1; M parent=2;", `{"n":N}`},
		{"uint64 n=1; M parent=2;", `{"parent":{"n":N}}`},
	} {
		topic, text := fmt.Sprint("t", i), `syntax="proto3"; import "google/protobuf/wrappers.proto"; message M {`+c[0]+"}"
		registered := assert.Must(registry.Register(t.Context(), topic+"-value", schema.Source{Format: schema.Protobuf, Text: text}, false))
		record := assert.Must(registered.Encode([]byte(strings.ReplaceAll(c[1], "N", `"`+largest+`"`)), nil))

		for _, mode := range []string{UnsignedAuto, UnsignedInt64, UnsignedDecimal} {
			for _, form := range []string{RecursiveAuto, RecursiveSchemaless} {
				var reported string
				o := Options{RegistryURL: url, OnNegativeUnsigned: func(field string) { reported = field }}
				reader := assert.Must(New("Protobuf", map[string]string{UnsignedSetting: mode, RecursiveSetting: form}, o))
				d := assert.Must(reader.Decode(topic, nil, record))
				assert.NoError(t, d.Schema.Validate(d.Value))

				got := string(AppendText(nil, d.Value))
				if isRight := strings.Contains(got, largest); isRight == (reported == "n") || (mode == UnsignedDecimal && !isRight) {
					t.Errorf("%s, %s, %s: got %s and reported %q", c, mode, form, got, reported)
				}
				if exact := string(AppendExactText(nil, d)); d.Schema != nil && !strings.Contains(exact, largest) {
					t.Errorf("%s, %s, %s: the text is %s, want %s in it", c, mode, form, exact, largest)
				}
			}
		}
	}
}
