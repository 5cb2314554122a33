// SPDX-License-Identifier: Apache-2.0

package javatime

import (
	"testing"
	"time"
)

func TestFormatAndParse(t *testing.T) {
	at := time.Date(2024, 12, 29, 0, 5, 9, 120e6, time.FixedZone("CET", 3600))
	for _, c := range []struct {
		compile               func(string) (*Pattern, error)
		pattern, text, parsed string
	}{
		{Compile, "yyyy-MM-dd'T'HH:mm:ss.SSSXXX", "2024-12-29T00:05:09.120+01:00", "2024-12-28T23:05:09.12Z"},
		{Compile, "EEE d MMMM yy, h 'o''clock' a z", "Sun 29 December 24, 12 o'clock AM CET", "2024-12-28T23:00:00Z"},
		{Compile, "yyyyMMddkk", "2024122924", "2024-12-29T00:00:00Z"},
		{Compile, "YYYY年ww", "2025年01", "2024-12-29T00:00:00Z"},
		{CompileJoda, "'year'=YYYY/MM/dd", "year=2024/12/29", "2024-12-29T00:00:00Z"},
		{CompileJoda, "xxxx-ww-e s.SS ZZ", "2024-52-7 9.12 +01:00", "2024-12-28T23:00:09.12Z"},
	} {
		p, err := c.compile(c.pattern)
		if err != nil {
			t.Fatal(err)
		}
		parsed, err := p.Parse(c.text, time.UTC)
		if text := p.Format(at); text != c.text || parsed.UTC().Format(time.RFC3339Nano) != c.parsed {
			t.Errorf("%s: wrote %s, read %s, %v", c.pattern, text, parsed.UTC(), err)
		}
		if _, err := p.Parse(c.text[:4], time.UTC); err == nil {
			t.Errorf("%s reads %s", c.pattern, c.text[:4])
		}
	}
}

func TestInvalidPatterns(t *testing.T) {
	for _, pattern := range []string{"yyyyTHH", "'open", "XXXX"} {
		if _, err := Compile(pattern); err == nil {
			t.Errorf("%s was accepted", pattern)
		}
	}
}
