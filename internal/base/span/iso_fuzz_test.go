// SPDX-License-Identifier: Apache-2.0

package span

import (
	"fmt"
	"math/big"
	"testing"
	"time"
)

// FuzzParseISO checks that a duration is the exact sum of its parts, or the nearest that fits.
func FuzzParseISO(f *testing.F) {
	f.Add(int64(1), int64(2), int64(3), int64(4), uint32(500_000_000), "PT1,5S")
	f.Add(int64(0), int64(-1), int64(90), int64(-4), uint32(0), "-p1dt-2h")

	f.Fuzz(func(t *testing.T, days, hours, minutes, seconds int64, nanos uint32, other string) {
		nanos %= 1e9
		exact := big.NewInt(int64(nanos))
		if seconds < 0 {
			exact.Neg(exact)
		}
		for unit, n := range map[time.Duration]int64{24 * time.Hour: days, time.Hour: hours, time.Minute: minutes, time.Second: seconds} {
			exact.Add(exact, new(big.Int).Mul(big.NewInt(n), big.NewInt(int64(unit))))
		}
		want := time.Duration(exact.Int64())
		if exact.CmpAbs(big.NewInt(int64(Forever))) > 0 {
			want = time.Duration(exact.Sign()) * Forever
		}

		text := fmt.Sprintf("P%dDT%dH%dM%d.%09dS", days, hours, minutes, seconds, nanos)
		if got, err := ParseISO(text); err != nil || got != want {
			t.Fatalf("%s is %d, %v; want %d", text, got, err, want)
		}

		if d, err := ParseISO(other); err == nil && other[0] != '-' && other[0] != '+' {
			if negated, err := ParseISO("-" + other); err != nil || negated != -d {
				t.Fatalf("-%s is %d, %v; want %d", other, negated, err, -d)
			}
		}
	})
}
