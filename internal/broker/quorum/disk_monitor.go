// SPDX-License-Identifier: Apache-2.0

package quorum

import (
	"sync"
	"time"
)

// diskMonitor detects a disk that does not respond. The loop syncs synchronously, so during
// a stall it sends no heartbeats, and the others elect another leader. The monitor makes
// waiting callers return, and the node step down when the disk responds again.
//
// Concurrency: mu is a leaf and guards all fields.
type diskMonitor struct {
	mu         sync.Mutex
	busy       bool
	since      time.Time
	stalledNow bool
	stalledCh  chan struct{} // closed during a stall
	done       chan struct{}
}

func (g *diskMonitor) start() {
	g.stalledCh = make(chan struct{})
	g.done = make(chan struct{})
}

func (g *diskMonitor) stop() { close(g.done) }

func (g *diskMonitor) begin() {
	g.mu.Lock()
	g.busy, g.since = true, time.Now()
	g.mu.Unlock()
}

// progressed makes a stall count from at, unless one was reported already.
func (g *diskMonitor) progressed(at time.Time) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if !g.stalledNow && at.After(g.since) {
		g.since = at
	}
}

// finish ends the work that begin began, and tells whether it was reported as stalled.
func (g *diskMonitor) finish() (stalled bool, took time.Duration) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.busy = false
	stalled = g.stalledNow
	if stalled {
		g.stalledNow = false
		g.stalledCh = make(chan struct{})
	}
	return stalled, time.Since(g.since)
}

// check tells whether the present work takes longer than limit, once for each stall.
func (g *diskMonitor) check(limit time.Duration) (time.Duration, bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	took := time.Since(g.since)
	if !g.busy || g.stalledNow || took < limit {
		return 0, false
	}
	g.stalledNow = true
	close(g.stalledCh)
	return took, true
}

func (g *diskMonitor) stalled() <-chan struct{} {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.stalledCh
}

func (g *diskMonitor) isStalled() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.stalledNow
}

// monitorDisk is the diskMonitor's goroutine; it ends with the loop.
func (n *Node) monitorDisk() {
	election := n.cfg.Tick * time.Duration(n.cfg.ElectionTicks)
	tick := time.NewTicker(election)
	defer tick.Stop()
	for {
		select {
		case <-n.disk.done:
			return
		case <-tick.C:
		}
		if took, stalled := n.disk.check(2 * election); stalled && n.cfg.Events.Stalled != nil {
			n.cfg.Events.Stalled(took)
		}
	}
}
