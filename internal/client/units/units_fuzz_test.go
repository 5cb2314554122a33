// SPDX-License-Identifier: Apache-2.0

package units

import (
	"strconv"
	"testing"
	"time"

	"gregor/internal/config"
)

// FuzzUnits compares with the standard library where both read a text, and checks that Setting reverses Format.
func FuzzUnits(f *testing.F) {
	for _, text := range []string{"1d12h", "2 hours", "1.5h30m", "10GiB", "6.048e+08", "1_000", "-1", "8191.9PiB", "100us"} {
		f.Add(text, int64(604800000))
	}

	f.Fuzz(func(t *testing.T, text string, n int64) {
		d, ok := Duration(text)
		if ok && d < 0 {
			t.Fatalf("%q is the negative time %s", text, d)
		}
		// Package time rounds each term by itself.
		if want, err := time.ParseDuration(text); ok && err == nil && (d-want).Abs() > time.Duration(len(text)) {
			t.Fatalf("%q is %s, want %s", text, d, want)
		}
		if size, ok := Size(text); ok && size < 0 && text[0] != '-' {
			t.Fatalf("%q is the negative size %d", text, size)
		}
		if whole, ok := Whole(text); ok {
			if want, err := strconv.ParseFloat(text, 64); err == nil && float64(whole) != want {
				t.Fatalf("%q is %d, want %f", text, whole, want)
			}
		}

		for _, name := range []string{"retention.ms", "retention.bytes", "min.insync.replicas"} {
			values := []string{strconv.FormatInt(n, 10)}
			if value, err := Setting(config.Topics, name, text); err == nil {
				values = append(values, value)
			}
			for _, value := range values {
				if got, err := Setting(config.Topics, name, Format(name, value)); err != nil || got != value {
					t.Fatalf("%s=%s is %q, %v; want %s", name, Format(name, value), got, err, value)
				}
			}
		}
	})
}
