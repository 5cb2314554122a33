// SPDX-License-Identifier: Apache-2.0

package record

import (
	"fmt"
	"strings"
	"testing"

	"gregor/internal/schema/registryclient"
)

func TestLines(t *testing.T) {
	e := Encoder{Schema: func(bool) (*registryclient.Value, error) { return nil, nil }}
	for _, file := range []string{"1\n2", "\ufeff1\r\n\r\n 2 \r\n", "1\r2\r", "\xff\xfe1\x00\n\x002\x00"} {
		got, err := e.Lines([]byte(file), true, false)
		if err != nil || len(got) != 2 || string(got[0].Value)+string(got[1].Value) != "12" {
			t.Errorf("%q: got %v, %v; want the values 1 and 2", file, got, err)
		}
	}
	for file, want := range map[string]string{
		"\n": "no records", "\n{": "line 2: it is not JSON", `{"id":1}`: "expected a record",
		`{"key":"a"}`: "tombstone", "\"\xe9\"": "UTF-8",
		`{"value":"a","masked":true}`: "masked", strings.Repeat("{\"value\":1}\n", maxLines+1): "10000 records",
	} {
		if _, err := e.Lines([]byte(file), false, false); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%.40q: got %v, want %s", file, err, want)
		}
	}
}

func TestExportSaysThatItIsIncomplete(t *testing.T) {
	for _, format := range []string{"jsonl", "csv"} {
		var file strings.Builder
		f := filterOf(t, &Decoder{}, "", "")
		s := Search{Log: memoryLog{{{}, {Offset: 1}}}, Match: f.Match}
		s.Start([]Range{{0, 0, 2}}, nil)
		e, _ := NewExporter(&file, format, f)
		e.bytes = maxExportBytes - 1
		if err := e.Export(t.Context(), &s, 10); err != nil || !strings.Contains(file.String(), "limit after 1 ") {
			t.Errorf("%s, %v", &file, err)
		}
	}
}
