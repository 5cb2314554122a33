// SPDX-License-Identifier: Apache-2.0

package report

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/base/wait"
)

// probeOf returns a probe whose checks take the given times, and then none. It also returns their count.
func probeOf(t *testing.T, times ...time.Duration) (*storeProbe, *atomic.Int64) {
	count := new(atomic.Int64)
	check := func(ctx context.Context) error {
		if i := int(count.Add(1)) - 1; i < len(times) {
			return wait.Sleep(ctx, times[i])
		}
		return nil
	}
	return &storeProbe{check: check, background: func(f func(context.Context)) { go f(t.Context()) }}, count
}

func TestStoreIsSlowOnlyIfThatLasts(t *testing.T) {
	const s = time.Second
	for name, c := range map[string]struct {
		times []time.Duration
		want  bool
	}{
		"quick":              {nil, false},
		"single slow checks": {[]time.Duration{5 * s, 0, 5 * s}, false},
		"all are slow":       {[]time.Duration{0, 2 * s, 2 * s, 2 * s, 2 * s}, true},
		"one hangs":          {[]time.Duration{30 * s}, true},
	} {
		synctest.Test(t, func(t *testing.T) {
			p, _ := probeOf(t, c.times...)
			slow := false
			for range 15 {
				delay, _ := p.read()
				slow = slow || delay > 0
				time.Sleep(s)
			}
			if slow != c.want {
				t.Errorf("%s: slow within 15 s = %v, want %v", name, slow, c.want)
			}

			time.Sleep(time.Minute)
			if delay, undecided := p.read(); delay > 0 || undecided {
				t.Errorf("%s: afterwards delay = %v, undecided = %v, want neither", name, delay, undecided)
			}
		})
	}
}

func TestStoreIsCheckedOnlyWhileMonitored(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, count := probeOf(t)
		p.read()
		time.Sleep(time.Hour)
		if got, want := count.Load(), int64(probeLifetime/probeInterval); got != want {
			t.Errorf("%d checks after one report, want %d", got, want)
		}
		if _, undecided := p.read(); !undecided {
			t.Error("a check of an hour ago still counts")
		}
	})
}
