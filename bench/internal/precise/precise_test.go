// SPDX-License-Identifier: Apache-2.0

package precise

import (
	"testing"
	"time"
)

func TestTimerWaits(t *testing.T) {
	timer := takeTimer()
	for _, d := range []time.Duration{-time.Second, 0, 300 * time.Microsecond, 3 * time.Millisecond} {
		start := time.Now()
		timer.wait(d)
		if got := time.Since(start); got < d {
			t.Errorf("a wait of %v has ended after %v", d, got)
		}
	}
}

func TestBlockUntilNeverReturnsEarly(t *testing.T) {
	for _, d := range []time.Duration{-time.Second, 0, 300 * time.Microsecond, 3 * time.Millisecond} {
		due := time.Now().Add(d)
		BlockUntil(due)
		if left := time.Until(due); left > 0 {
			t.Errorf("a wait of %v has ended %v early", d, left)
		}
	}
}
