// SPDX-License-Identifier: Apache-2.0

package javatime

import (
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"
)

// FuzzPattern checks that any pattern reads any text without a panic, and that ParseStrict differs from Parse only by refusing.
func FuzzPattern(f *testing.F) {
	f.Add("yyyy-MM-dd'T'HH:mm:ss.SSSXXX", "2024-02-29T23:59:59.050+02:00", int64(0))
	f.Add("EEE, d MMMM yy G h:mm a zzzz", "Thu, 29 February 24 AD 1:05 PM GMT-01:30", int64(-1))
	f.Add("xxxx-'W'ww-e''kkSSSSSS ZZ", "2024-W09-4'24123456 +01:00", int64(1)<<62)

	f.Fuzz(func(t *testing.T, pattern, text string, millis int64) {
		for _, compile := range []func(string) (*Pattern, error){Compile, CompileJoda} {
			p, err := compile(pattern)
			if err != nil {
				continue
			}

			for _, text := range []string{text, p.Format(time.UnixMilli(millis).UTC())} {
				lenient, err := p.Parse(text, time.UTC)
				if strict, ok := p.ParseStrict(text, time.UTC); ok && (err != nil || !strict.Equal(lenient)) {
					t.Fatalf("%q as %q is %s, %v; want the strict %s", text, pattern, lenient, err, strict)
				}
			}
		}
	})
}

// numbersOf returns the numbers of a text without their leading zeros.
func numbersOf(text string) []string {
	numbers := digitRuns.FindAllString(text, -1)
	for i, n := range numbers {
		numbers[i] = strings.TrimLeft(n, "0")
	}
	return numbers
}

var digitRuns = regexp.MustCompile(`\d+`)

// FuzzWholeTimes checks patterns that have all of a time: each reads what it writes, and ParseStrict changes no number.
func FuzzWholeTimes(f *testing.F) {
	var patterns []*Pattern
	for _, source := range []string{
		"yyyy-MM-dd HH:mm:ss.SSS", "EEE d MMM yyyy h:m:s.SSS a", "yyyy/DDD K:m:s.SSS a", "YYYY-'W'ww-u H:m:s.SSS",
		"yyyy-MM W u H:m:s.SSS", "yyyy-MM F u H:m:s.SSS",
	} {
		p, err := Compile(source)
		if err != nil {
			f.Fatal(err)
		}
		patterns = append(patterns, p)
		f.Add(p.Format(time.Date(2024, 2, 29, 13, 5, 9, 5e7, time.UTC)), uint64(1735603200000))
	}

	// Hour 0 of the clock that counts from 1 to 12 is read as its hour 12.
	zeroHour := regexp.MustCompile(`\d{4} [ \t]*0+:.*[mM]$`)
	f.Fuzz(func(t *testing.T, text string, millis uint64) {
		at := time.UnixMilli(int64(millis % 250e12)).UTC() // The year has four digits.
		for _, p := range patterns {
			if got, ok := p.ParseStrict(p.Format(at), time.UTC); !ok || !got.Equal(at) {
				t.Fatalf("%q as %q is %s, %t; want %s", p.Format(at), p.source, got, ok, at)
			}

			got, ok := p.ParseStrict(text, time.UTC)
			if ok && got.Year() > 0 && !zeroHour.MatchString(text) && !slices.Equal(numbersOf(p.Format(got)), numbersOf(text)) {
				t.Fatalf("%q as %q is read as %q; want a refusal", text, p.source, p.Format(got))
			}
		}
	})
}
