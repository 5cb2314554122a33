// SPDX-License-Identifier: Apache-2.0

package span

import (
	"testing"
	"time"
)

func TestParseISO(t *testing.T) {
	t.Parallel()
	cases := map[string]time.Duration{"PT0S": 0, "P1DT2H": 26 * time.Hour, "PT1.5S": 1500 * time.Millisecond, "-PT1M": -time.Minute}
	for s, want := range cases {
		if got, err := ParseISO(s); err != nil || got != want {
			t.Errorf("%s: got %s, %v", s, got, err)
		}
	}
	for _, s := range []string{"", "P", "PT", "1h", "P1H"} {
		if d, err := ParseISO(s); err == nil {
			t.Errorf("%q is read as %s", s, d)
		}
	}
}

func TestParseISONeitherWrapsNorRounds(t *testing.T) {
	t.Parallel()
	for s, want := range map[string]time.Duration{
		"P213504D": Forever, "-P999999D": -Forever, "PT9223372036854775807S": Forever, "P106751DT24H": Forever,
		"P999999DT-23999975H": time.Hour, "PT1.001S": 1001 * time.Millisecond, "PT010M1.S": 601 * time.Second, "PT-0,5S": -time.Second / 2,
	} {
		if got, err := ParseISO(s); err != nil || got != want {
			t.Errorf("%s: got %s, %v; want %s", s, got, err, want)
		}
	}
}
