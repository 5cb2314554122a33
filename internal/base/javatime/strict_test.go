// SPDX-License-Identifier: Apache-2.0

package javatime

import (
	"testing"
	"time"
)

func TestParseStrict(t *testing.T) {
	for _, c := range []struct{ pattern, text, want string }{
		{"dd.MM.yyyy", "1.2.2024", "2024-02-01T00:00:00Z"},
		{"yyyyMMdd h:mm a", "20240229 12:05 PM", "2024-02-29T12:05:00Z"},
		{"yyyy-MM-dd HH:mm:ss.SSSXXX", "2024-02-29 23:59:59.050+02:00", "2024-02-29T23:59:59.05+02:00"},
		{"MM/dd/yyyy", "13/01/2024", ""},
		{"MM/dd/yyyy", "02/30/2024", ""},
		{"MM/dd/yyyy", "02/03/24", ""},
		{"MM/dd/yyyy", "02/03/-202", ""},
		{"yyyy-MM-dd", "2024-02-03 10:00", ""},
		{"HH:mm:ss.SSS", "10:00:00.5", ""},
		{"hh:mm a", "13:00 PM", ""},
		{"HH:mm", "noon", ""},
		{"YYYY ww u", "2024 09 4", "2024-02-29T00:00:00Z"},
		{"YYYY ww u", "2024 53 4", ""},
		{"YYYY ww u", "2024 09 8", ""},
		{"yyyy-MM F u", "2024-02 1 9", ""},
		{"yyyy-MM-dd ww u", "2023-01-01 52 0", "2023-01-01T00:00:00Z"},
	} {
		p, err := Compile(c.pattern)
		if err != nil {
			t.Fatal(err)
		}
		got := ""
		if parsed, ok := p.ParseStrict(c.text, time.UTC); ok {
			got = parsed.Format(time.RFC3339Nano)
		}
		if got != c.want {
			t.Errorf("%q as %s = %q, want %q", c.text, c.pattern, got, c.want)
		}
	}
}
