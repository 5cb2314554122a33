// SPDX-License-Identifier: Apache-2.0

package timecheck

import (
	"math/rand/v2"
	"reflect"
	"testing"
)

func TestRangesAgreeWithASet(t *testing.T) {
	t.Parallel()
	random := rand.New(rand.NewPCG(1, 2))
	for range 50 {
		var s State
		var checked [64]bool
		for range 12 {
			first := random.Int64N(56)
			r := Range{first, first + 1 + random.Int64N(7)}
			s.Appended(r)
			for o := r.First; o < r.Next; o++ {
				checked[o] = true
			}
		}
		s = s.Within(Range{5, 50})
		for o := range int64(len(checked)) {
			want := !checked[o] || o < 5 || o >= 50
			if _, got := s.Unchecked(Range{o, o + 1}); got != want {
				t.Fatalf("%v: offset %d is unchecked = %v, want %v", s, o, got, want)
			}
		}
	}
}

func TestOnlyAnIntactFileCounts(t *testing.T) {
	t.Parallel()
	var s, loaded State
	s.Add(Range{0, 10})
	s.AddMisstated(Misstated{Range{2, 4}, 77})
	if end := loaded.Load(s.Encode()); end != 10 || !reflect.DeepEqual(loaded, s) {
		t.Errorf("loaded %v up to %d, want %v up to 10", loaded, end, s)
	}
	for i := range s.Encode() {
		b := s.Encode()
		b[i] ^= 1
		if end := max(loaded.Load(b), loaded.Load(b[:i])); end != 0 {
			t.Errorf("a file that is damaged or ends at byte %d counts up to offset %d, want 0", i, end)
		}
	}
}
