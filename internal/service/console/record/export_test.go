// SPDX-License-Identifier: Apache-2.0

package record

import (
	"strings"
	"testing"

	"gregor/internal/service/recordtext"
)

func matchAll(t *testing.T) *recordtext.Filter {
	t.Helper()
	f, err := recordtext.NewFilter(&recordtext.Decoder{}, "", "")
	if err != nil {
		t.Fatal(err)
	}
	return f
}

func TestExportSaysThatItIsIncomplete(t *testing.T) {
	for _, format := range []string{"jsonl", "csv"} {
		var file strings.Builder
		f := matchAll(t)
		s := Search{Log: memoryLog{{{}, {Offset: 1}}}, Match: f.Match}
		s.Start([]Range{{To: 2}}, nil)
		e, _ := NewExporter(&file, format, f)
		e.bytes = maxExportBytes - 1
		if err := e.Export(t.Context(), &s, 10); err != nil || !strings.Contains(file.String(), "limit after 1 ") {
			t.Errorf("%s, %v", &file, err)
		}
	}
}
