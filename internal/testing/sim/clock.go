// SPDX-License-Identifier: Apache-2.0

package sim

import (
	"sync/atomic"
	"time"
	"unsafe"
)

// clock is the clock of a machine. Its wall clock can be set, as by date(1) or after a
// virtual machine was suspended. The monotonic clock is not changed by that.
type clock struct {
	began time.Time
	ahead atomic.Int64 // of the bubble's wall clock, ns
}

func newClock() *clock { return &clock{began: time.Now()} }

// step moves the wall clock forwards or backwards.
func (c *clock) step(by time.Duration) { c.ahead.Add(int64(by)) }

// offset returns how far the wall clock is ahead of that of the synctest bubble.
func (c *clock) offset() time.Duration { return time.Duration(c.ahead.Load()) }

// Now is the machine's time.Now: the wall time that was set, with the monotonic time that
// was not. Package time creates such a value only from the system's clock, and never in a
// synctest bubble, so Now writes the fields of time.Time itself. TestClock checks their
// layout.
func (c *clock) Now() time.Time {
	now := time.Now()
	wall := now.Add(time.Duration(c.ahead.Load()))
	var t time.Time
	p := (*layout)(unsafe.Pointer(&t))
	p.wall = hasMonotonic | uint64(wall.Unix()-from1885)<<30 | uint64(wall.Nanosecond())
	p.ext = int64(now.Sub(c.began)) + int64(time.Hour)
	p.loc = time.Local
	return t
}

// layout is time.Time with a monotonic reading: 33 bits of seconds since 1885
// and 30 of nanoseconds.
type layout struct {
	wall uint64
	ext  int64 // monotonic, ns
	loc  *time.Location
}

const hasMonotonic = 1 << 63

// from1885 is the start of 1885 in seconds since 1970.
const from1885 = -2682288000
