// SPDX-License-Identifier: Apache-2.0

package seeds

import (
	"fmt"
	"slices"
	"testing"
)

func TestSpan(t *testing.T) {
	for _, x := range []struct {
		seed, many string
		short      bool
		few, cost  int
		from, upTo uint64
	}{
		{few: 100, cost: 10, upTo: 100},
		{few: 100, cost: 10, short: true, upTo: 20},
		{few: 4, cost: 10, short: true, upTo: 1},
		{few: 100, cost: 10, many: "20000", upTo: 2000},
		{few: 100, cost: 10, many: "20", upTo: 100},
		{few: 100, cost: 10, many: "20000", short: true, upTo: 2000},
		{few: 100, cost: 10, many: "20000", seed: "17", from: 17, upTo: 18},
		{few: 100, cost: 10, seed: "0", from: 0, upTo: 1},
	} {
		from, upTo, err := span(x.seed, x.many, x.short, x.few, x.cost)
		if err != nil || from != x.from || upTo != x.upTo {
			t.Errorf("%+v: %d to %d, %v", x, from, upTo, err)
		}
	}
	for _, s := range []string{"x", "-1", "1e3"} {
		if _, _, err := span(s, "", false, 1, 1); err == nil {
			t.Errorf("SEED=%s is taken", s)
		}
		if _, _, err := span("", s, false, 1, 1); err == nil {
			t.Errorf("SEEDS=%s is taken", s)
		}
	}
}

func TestBlocksFollowEachOther(t *testing.T) {
	t.Setenv("SEED", "")
	t.Setenv("SEEDS", "30")
	for block, want := range map[string][]uint64{"": {0, 1, 2}, "1": {3, 4, 5}, "2": {6, 7, 8}} {
		t.Setenv("SEED_BLOCK", block)
		if got := slices.Collect(All(t, 1, 10)); !slices.Equal(got, want) {
			t.Errorf("seeds of block %q = %v, want %v", block, got, want)
		}
	}
}

// failable is a test whose failure and log do not reach the real test.
type failable struct {
	testing.TB
	hasFailed bool
	log       []string
}

func (f *failable) Failed() bool { return f.hasFailed }

func (f *failable) Logf(format string, args ...any) {
	f.log = append(f.log, fmt.Sprintf(format, args...))
}

func TestOnlyTheSeedThatFailsIsLogged(t *testing.T) {
	for _, name := range []string{"SEED", "SEEDS", "SEED_BLOCK"} {
		t.Setenv(name, "")
	}
	test := &failable{TB: t}
	for seed := range All(test, 50, 1) {
		test.hasFailed = seed == 3
	}
	if want := []string{"SEED=3"}; !slices.Equal(test.log, want) {
		t.Errorf("the log is %q, want %q", test.log, want)
	}
}

func TestFreshSeedCanBeChosen(t *testing.T) {
	t.Setenv("SEED", "")
	t.Setenv("FRESH_SEED", "")
	if first, second := Fresh(t), Fresh(t); first == second {
		t.Errorf("two seeds are both %d, want them to differ", first)
	}

	t.Setenv("FRESH_SEED", "5")
	if got := Fresh(t); got != 5 || One() {
		t.Errorf("with FRESH_SEED=5 the seed is %d and One is %t, want 5 and false", got, One())
	}

	t.Setenv("SEED", "17")
	if got := Fresh(t); got != 17 {
		t.Errorf("the seed with SEED=17 is %d, want 17", got)
	}
}
