// SPDX-License-Identifier: Apache-2.0

// Package steady provides the wall clock by which stored things expire. It follows a step forwards only once that has lasted
// for Hold, so a clock that is briefly ahead deletes nothing. It follows a step backwards at once.
//
// Steps are found by comparing the wall time of two readings with their monotonic time. Times without a monotonic reading
// are passed on unchanged.
package steady

import (
	"sync"
	"time"
)

// Hold is how long a step forwards is ignored.
const Hold = 5 * time.Minute

// tolerance covers the moment between the readings of the two clocks.
const tolerance = time.Second

// Clock filters readings of the wall clock. It trusts the first one, so it should be read before it is needed. The zero value is ready.
// It reads no clock and holds no lock, so code that only decides may use it.
type Clock struct {
	// trusted is the last reading that was followed.
	trusted time.Time
	// ahead is the first reading since then that was ahead of it, or zero.
	ahead time.Time
}

// Read returns now, or the time that it would be without a recent step forwards. The monotonic reading is that of now.
func (c *Clock) Read(now time.Time) time.Time {
	if !c.ahead.IsZero() && now.Sub(c.ahead) >= Hold {
		*c = Clock{trusted: c.ahead} // If the step was undone meanwhile, now is a step backwards.
	}

	expected := c.trusted.Add(now.Sub(c.trusted))
	if c.trusted.IsZero() || now.Round(0).Sub(expected) <= tolerance {
		*c = Clock{trusted: now}
		return now
	}

	if c.ahead.IsZero() {
		c.ahead = now
	}
	return expected
}

// Now returns now behind a Clock, for concurrent use.
func Now(now func() time.Time) func() time.Time {
	var mu sync.Mutex
	clock := Clock{trusted: now()}
	return func() time.Time {
		mu.Lock()
		defer mu.Unlock()
		return clock.Read(now())
	}
}
