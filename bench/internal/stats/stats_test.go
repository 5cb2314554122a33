// SPDX-License-Identifier: Apache-2.0

package stats

import "testing"

func TestMedian(t *testing.T) {
	for want, values := range map[float64][]float64{0: nil, 2: {8, 1, 2}, 3: {8, 1, 2, 4}} {
		if got := Median(values); got != want {
			t.Errorf("Median(%v) = %g, want %g", values, got, want)
		}
	}
}

func TestPercentile(t *testing.T) {
	values := []float64{8, 1, 2, 4}
	for percent, want := range map[int]float64{0: 1, 25: 2, 99: 8, 100: 8} {
		if got := Percentile(values, percent); got != want {
			t.Errorf("Percentile(%v, %d) = %g, want %g", values, percent, got, want)
		}
	}
}
