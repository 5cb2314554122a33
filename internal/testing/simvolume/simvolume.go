// SPDX-License-Identifier: Apache-2.0

// Package simvolume gives a file system the speed of a rented volume, for tests in simulated time. Writes go to a page cache
// at once, and syncs wait in one queue until the device has written them.
package simvolume

import (
	"sync"
	"time"

	"gregor/internal/base/blockdev"
	"gregor/internal/base/vfs"
)

// Speed is that of a device. With the zero value nothing waits.
type Speed struct {
	BytesPerSecond int64
	// Latency is added to each sync. The device serves others meanwhile.
	Latency time.Duration
}

// Volume is a vfs.FS and a blockdev.Device. It is safe for concurrent use.
type Volume struct {
	*vfs.Faulty

	mu    sync.Mutex // a leaf; guards the rest
	speed Speed
	// dirty has the bytes of each file that the device has not been given.
	dirty map[string]int64
	// queued are the bytes that it has been given and not written, as of at.
	queued   int64
	at       time.Time
	counters blockdev.Counters
}

// New returns a volume that keeps its files in below.
func New(below vfs.FS, speed Speed) *Volume {
	v := &Volume{Faulty: vfs.NewFaulty(below), speed: speed, dirty: map[string]int64{}, at: time.Now()}
	v.Add(vfs.Rule{Ops: vfs.OpWrite | vfs.OpSync | vfs.OpSyncFS, Before: func(c vfs.Call) { time.Sleep(v.submit(c)) }})
	return v
}

// SetSpeed applies to later calls.
func (v *Volume) SetSpeed(speed Speed) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.advance()
	v.speed = speed
}

// Counters implements blockdev.Device.
func (v *Volume) Counters() (blockdev.Counters, bool) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.advance()
	return v.counters, true
}

// submit returns how long the call takes.
func (v *Volume) submit(c vfs.Call) time.Duration {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.advance()

	switch {
	case c.Op == vfs.OpSyncFS:
		for _, bytes := range v.dirty {
			v.queued += bytes
		}
		clear(v.dirty)
	case c.Op == vfs.OpSync:
		v.queued += v.dirty[c.Path]
		delete(v.dirty, c.Path)
	case c.Direct:
		v.queued += c.N
	default:
		v.dirty[c.Path] += c.N
		return 0
	}
	return v.speed.Latency + v.queueTime()
}

func (v *Volume) queueTime() time.Duration {
	if v.speed.BytesPerSecond == 0 {
		return 0
	}
	return time.Duration(v.queued * int64(time.Second) / v.speed.BytesPerSecond)
}

// advance counts what the device has written since at.
func (v *Volume) advance() {
	written, busy := v.queued, v.queueTime()
	if passed := time.Since(v.at); passed < busy {
		written, busy = int64(passed.Seconds()*float64(v.speed.BytesPerSecond)), passed
	}

	v.queued -= written
	v.counters.Written += written
	v.counters.Busy += busy
	v.at = time.Now()
}
