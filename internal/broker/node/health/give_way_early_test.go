// SPDX-License-Identifier: Apache-2.0

package health

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/base/vfs"
	"gregor/internal/broker/meta"
	"gregor/internal/testing/assert"
)

// stall gives the disk the samples of a call that does not return for a time, beside quick peers.
func (d *disk) stall(lasts time.Duration, change func(*sample)) {
	for pending := tick; pending <= lasts; pending += tick {
		s := beside(0, ms)
		s.Pending, s.appendBlocks = pending, true
		change(&s)
		d.observe(s, limits)
	}
}

func (d *disk) reportsEarly() bool {
	c, found := d.condition()
	return found && c.GivesWayEarly
}

func TestADiskGivesWayEarlyOnlyIfItAloneBlocksAppends(t *testing.T) {
	t.Parallel()
	const long = 5 * time.Second
	for _, c := range []struct {
		name   string
		lasts  time.Duration
		change func(*sample)
		want   bool
	}{
		{"appends block", 3 * tick, func(*sample) {}, true},
		{"appends begin to block late", long, func(s *sample) { s.appendBlocks = s.Pending == long }, true},
		{"appends return", long, func(s *sample) { s.appendBlocks = false }, false},
		{"the peers' reports may be older than the stall", 2 * tick, func(*sample) {}, false},
		{"the peers stall too", long, func(s *sample) { s.peers.MedianDelay = s.Pending - tick }, false},
		{"nothing is known of the peers", long, func(s *sample) { s.peers = nil }, false},
		{"there is no peer", long, func(s *sample) { s.peers.InService = 0 }, false},
		{"the node is starved", long, func(s *sample) { s.starved = true }, false},
		{"the ticks wait for a processor", long, func(s *sample) { s.late = starvedDelay }, false},
		{"the process was suspended", 2 * tick, func(s *sample) { s.Pending += time.Minute }, false},
		{"the disk works through its queue", long, func(s *sample) { s.progress.draining = true }, false},
	} {
		var d disk
		d.stall(c.lasts, c.change)
		assert.Equal(t, "whether the disk gives way early if "+c.name, d.reportsEarly(), c.want)
		assert.Equal(t, "whether it gives way for all topics if "+c.name, d.givesWay.holds, false)
	}
}

func TestGivingWayEarlyHasItsOwnProbation(t *testing.T) {
	t.Parallel()
	var d disk
	for _, want := range []time.Duration{firstProbation, 2 * firstProbation} {
		d.stall(2*time.Second, func(*sample) {})
		var out time.Duration
		for ; d.reportsEarly(); out += tick {
			d.observe(beside(ms, ms), limits)
		}
		assert.Equal(t, "the probation", out, want)
	}
	assert.Equal(t, "the probation for other topics", d.givesWay.length, 0)
}

func TestGivingWayEarlyEndsIfThePeersHaveStalledToo(t *testing.T) {
	t.Parallel()
	var d disk
	d.stall(3*tick, func(*sample) {})
	assert.Equal(t, "whether the disk gives way early", d.reportsEarly(), true)
	d.observe(beside(ms, 3*tick), limits)
	assert.Equal(t, "whether it does after the peers' news", d.reportsEarly(), false)
}

func TestANodeThatGivesWayEarlyResignsAndReportsAtOnce(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		disk int
		want string
	}{
		{0, "resigns"},
		{1, "reports"},
	} {
		synctest.Test(t, func(t *testing.T) {
			calls := make(chan string, 2*hurriedHeartbeats)
			r := newRigIn(t, []meta.Record{
				meta.BrokerRecord{Broker: meta.Broker{ID: 1}}, meta.BrokerRecord{Broker: meta.Broker{ID: 2}},
			}, func(cfg *Config) {
				cfg.Resign = func(context.Context) { calls <- "resigns" }
				cfg.HeartbeatNow = func() { calls <- "reports" }
			})
			r.after(idleProbeInterval)

			resumed := make(chan struct{})
			defer close(resumed)
			r.disks[c.disk].Add(vfs.Rule{Ops: vfs.OpSync, Before: func(vfs.Call) { <-resumed }})
			dir := r.dirs[c.disk].Dir
			dir.Probe()
			defer dir.WatchAppend().End()
			r.after(3 * tick)

			calls <- "nothing"
			assert.Equal(t, fmt.Sprint("the first step with disk ", c.disk), <-calls, c.want)
		})
	}
}
