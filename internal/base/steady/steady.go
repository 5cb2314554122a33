// SPDX-License-Identifier: Apache-2.0

package steady

import (
	"sync"
	"time"
)

// Hold is how long a step forwards is ignored at least.
const Hold = 5 * time.Minute

// tolerance covers the moment between the readings of the two clocks.
const tolerance = time.Second

// stepFilter filters readings of the wall clock. It follows a step forwards only once that has lasted for hold, so a clock that is
// briefly ahead has no effect. It follows a step backwards at once.
//
// Steps are found by comparing the wall time of two readings with their monotonic time. Times without a monotonic reading
// are passed on unchanged.
type stepFilter struct {
	hold time.Duration
	// trusted is the last reading that was followed.
	trusted time.Time
	// ahead is the first reading since then that was ahead of it, or zero.
	ahead time.Time
}

// read returns now, or the time that it would be without a recent step forwards. The monotonic reading is that of now.
func (c *stepFilter) read(now time.Time) time.Time {
	if !c.ahead.IsZero() && now.Sub(c.ahead) >= c.hold {
		c.trusted, c.ahead = c.ahead, time.Time{} // If the step was undone meanwhile, now is a step backwards.
	}

	expected := c.trusted.Add(now.Sub(c.trusted))
	if now.Round(0).Sub(expected) <= tolerance {
		c.trusted, c.ahead = now, time.Time{}
		return now
	}

	if c.ahead.IsZero() {
		c.ahead = now
	}
	return expected
}

// Now returns now without its recent steps forwards, for concurrent use. It is for schedules, which must not wait for other nodes.
func Now(now func() time.Time) func() time.Time {
	var mu sync.Mutex
	clock := stepFilter{hold: Hold, trusted: now()}
	return func() time.Time {
		mu.Lock()
		defer mu.Unlock()
		return clock.read(now())
	}
}
