// SPDX-License-Identifier: Apache-2.0

package health

import (
	"testing"
	"time"

	"gregor/internal/base/blockdev"
	"gregor/internal/broker/storage"
	"gregor/internal/testing/assert"
)

// A call is pending from the start, while the peers are quick.
func TestOnlyProgressDelaysTheVerdictOfAHang(t *testing.T) {
	t.Parallel()
	const mb = 1 << 20
	for _, c := range []struct {
		name string
		// own is what the node has given to the file system, and written what the device writes in each tick.
		own, written int64
		busy         time.Duration
		commits      bool
		want         time.Duration
	}{
		{name: "the device does nothing", own: 1000 * mb, want: 10 * time.Second},
		{name: "it holds a request for ever", own: 1000 * mb, busy: tick, want: 10 * time.Second},
		{name: "it trickles", own: 1000 * mb, written: mb / 10, busy: tick, want: 10 * time.Second},
		{name: "other programs write a little", written: 4 * mb, busy: tick / 10, want: 10 * time.Second},
		{name: "later commits pass the call", own: 1000 * mb, written: 4 * mb, busy: tick, commits: true, want: 10 * time.Second},
		{name: "it writes the node's bytes for 30 s", own: 240 * mb, written: 4 * mb, want: 39 * time.Second},
		{name: "other programs keep it busy", written: 4 * mb, busy: tick, want: 286 * time.Second},
	} {
		var v volume
		var d disk
		r := reading{at: time.Unix(1, 0), counted: true}
		v.observe(r)
		r.work.Written = c.own

		var passed time.Duration
		for !d.hangs && passed < time.Hour {
			passed += tick
			r.at = r.at.Add(tick)
			r.device = blockdev.Counters{Written: r.device.Written + c.written, Busy: r.device.Busy + c.busy}
			if c.commits {
				r.work.Committed++
			}
			s := sample{Delays: storage.Delays{Pending: passed}, peers: beside(0, ms).peers, committed: r.work.Committed}
			s.progress = v.observe(r)
			d.observe(s, limits)
		}
		assert.Equal(t, "the time to a hang while "+c.name, passed.Round(time.Second), c.want)
	}
}

// Syncs take a second even with an empty backlog, and 100 MiB of a log that is not durable are in the page cache.
func TestOnlyWritesBesideTheCommitsExcuseASlowProbe(t *testing.T) {
	t.Parallel()
	const mb = 1 << 20
	for _, c := range []struct {
		name string
		// These are the bytes of each tick.
		committed, journalled, written int64
		want                           time.Duration
	}{
		{"the commits", 10 * mb, 0, 12 * mb, time.Second},
		{"the commits and the journal", 5 * mb, 5 * mb, 12 * mb, time.Second},
		{"that log too", 5 * mb, 0, 12 * mb, 0},
	} {
		var v volume
		var p progress
		r := reading{at: time.Unix(1, 0), counted: true, work: storage.Workload{Latency: time.Second}}
		v.observe(r)
		r.work.Written = 100 * mb

		for range rateWindow / tick {
			r.at = r.at.Add(tick)
			r.add(storage.Workload{Written: c.written, Committed: c.committed, Journalled: c.journalled})
			r.device.Written += c.written
			p = v.observe(r)
		}
		assert.Equal(t, "the disk's own delay while it writes "+c.name, p.ownDelay(time.Second), c.want)
	}
}
