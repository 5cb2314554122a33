// SPDX-License-Identifier: Apache-2.0

// Package clockstep makes the readings of a wall clock that was set, for tests.
package clockstep

import (
	"time"
	"unsafe"
)

// layout is that of a time.Time with a monotonic reading. Package time offers no way to change only its wall time.
type layout struct {
	wall      uint64
	monotonic int64
	location  *time.Location
}

// By returns t with its wall time moved by step, and its monotonic reading unchanged. t must have one, so it must derive from
// a time.Now outside of a synctest bubble.
func By(t time.Time, step time.Duration) time.Time {
	stepped := t.Add(step)
	(*layout)(unsafe.Pointer(&stepped)).monotonic = (*layout)(unsafe.Pointer(&t)).monotonic

	if stepped.Sub(t) != 0 || stepped.Round(0).Sub(t) != step {
		panic("clockstep: the time has no monotonic reading, or time.Time has another layout")
	}
	return stepped
}
