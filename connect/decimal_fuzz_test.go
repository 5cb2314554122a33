// SPDX-License-Identifier: Apache-2.0

package connect

import (
	"math/big"
	"regexp"
	"testing"
)

// FuzzParseDecimal compares the grammar with that of Java's BigDecimal, and the value with that of math/big.
func FuzzParseDecimal(f *testing.F) {
	for _, text := range []string{"-12.50", "1.2e3", "+.5E-2", "7.", "-128", ".-5", "1_0", "0x10", "1e999999999"} {
		f.Add(text)
	}
	grammar := regexp.MustCompile(`^[+-]?(?:\d+\.?\d*|\.\d+)(?:[eE][+-]?(\d+))?$`)

	f.Fuzz(func(t *testing.T, text string) {
		d, err := ParseDecimal(text)
		match := grammar.FindStringSubmatch(text)
		switch {
		case err == nil && match == nil:
			t.Fatalf("%q gives %s, want an error", text, d)
		case err != nil && match != nil && len(match[1]) <= 4 && len(text) < maxDecimalDigits/2:
			t.Fatalf("%q is refused: %v", text, err)
		case err != nil:
			return
		}

		want, ok1 := new(big.Rat).SetString(text)
		got, ok2 := new(big.Rat).SetString(d.String())
		if !ok1 || !ok2 || got.Cmp(want) != 0 {
			t.Fatalf("%q gives %s, want %s", text, d, want)
		}
		if back := DecimalFromBytes(d.Bytes(), d.Scale); back.Unscaled.Cmp(d.Unscaled) != 0 {
			t.Fatalf("%q comes back from its bytes as %s", text, back)
		}
	})
}
