// SPDX-License-Identifier: Apache-2.0

package record

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

func TestSearchesSlowDownUnderPressure(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var waited time.Duration
		b := Budget{BytesPerSecond: 16_000, Pressure: func() time.Duration { return waited }}
		var rates []int
		for _, share := range []float64{0.1, 0.5, 0.1} {
			spent := 0
			for began := time.Now(); time.Since(began) < 3*time.Second; {
				before := time.Now()
				if err := b.Spend(t.Context(), 10); err != nil {
					t.Fatal(err)
				}
				waited += time.Duration(share * float64(time.Since(before)))
				if time.Since(began) > 2*time.Second {
					spent += 10
				}
			}
			rates = append(rates, (spent+50)/100*100)
		}
		if !slices.Equal(rates, []int{16_000, 1000, 16_000}) {
			t.Errorf("bytes a second: %v", rates)
		}
	})
}

func TestParsePressure(t *testing.T) {
	for content, want := range map[string]time.Duration{
		"some avg10=1.50 avg60=0.00 avg300=0.00 total=2500\nfull avg10=0.00 avg60=0.00 avg300=0.00 total=7\n": 2500 * time.Microsecond,
		"": 0,
	} {
		if got := parsePressure(content); got != want {
			t.Errorf("%q: got %v, want %v", content, got, want)
		}
	}
}
