// SPDX-License-Identifier: Apache-2.0

package seeds

import (
	"slices"
	"testing"
)

func TestSample(t *testing.T) {
	tried := func(seed, exhaustive string) (cases []int) {
		t.Setenv("SEED", seed)
		t.Setenv("EXHAUSTIVE", exhaustive)
		sample := OneIn(t, 4)
		for i := range 200 {
			if !sample.Skip() {
				cases = append(cases, i)
			}
		}
		return cases
	}

	first := tried("1", "")
	positions := map[int]bool{}
	for run, i := range first {
		if i/4 == run {
			positions[i%4] = true
		} else {
			t.Fatalf("tried %v, want one of each four cases", first)
		}
	}
	if len(first) != 50 || len(positions) != 4 {
		t.Errorf("tried %v, want 50 cases, at all four positions of a run", first)
	}
	if again := tried("1", ""); !slices.Equal(again, first) {
		t.Errorf("the same seed tried %v, want %v", again, first)
	}
	if slices.Equal(tried("2", ""), first) {
		t.Error("another seed tried the same cases, want others")
	}
	if got := len(tried("1", "1")); got != 200 {
		t.Errorf("tried %d cases with EXHAUSTIVE, want 200", got)
	}
}
