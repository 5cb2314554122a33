// SPDX-License-Identifier: Apache-2.0

package position

import (
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"
)

// FuzzParse checks that a position is exactly one of an end, an offset and a time, and that its standard form means the same.
func FuzzParse(f *testing.F) {
	for _, text := range []string{
		"End", "42", "1735603200000", "s@1735603200000", "1d12h ago", "yesterday", "2026-12-26", "2026-12-26 15:04:05.5+01:00",
		"0001-01-01",
	} {
		f.Add(text)
	}

	now := time.Date(2026, 1, 1, 12, 0, 0, 0, time.UTC)
	ends := []string{"start", "earliest", "beginning", "oldest", "end", "latest", "newest"}
	f.Fuzz(func(t *testing.T, text string) {
		p, ok := Parse(text, now, false)
		if !ok {
			return
		}

		offset, isOffset := p.AsOffset()
		at, isTime := p.AsTime()
		if (isOffset && isTime) || (isOffset || isTime) == slices.Contains(ends, strings.ToLower(text)) {
			t.Fatalf("%q is an offset: %t, a time: %t; want exactly one meaning", text, isOffset, isTime)
		}
		if want, err := strconv.ParseInt(text, 10, 64); isOffset && (err != nil || offset != want) {
			t.Fatalf("%q is the offset %d", text, offset)
		}
		if year := at.UTC().Year(); isTime && year >= 0 && year <= 9999 {
			again, _ := Parse(at.UTC().Format(time.RFC3339Nano), now, false)
			if !again.IsNotAfter(p) || !p.IsNotAfter(again) || again.Offset != p.Offset {
				t.Fatalf("%q is %s, and that is read as %s", text, at, again.time)
			}
		}
	})
}
