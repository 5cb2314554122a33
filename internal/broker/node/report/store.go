// SPDX-License-Identifier: Apache-2.0

package report

import (
	"context"
	"sync"
	"time"

	"gregor/internal/base/wait"
	"gregor/internal/diagnose/activity"
	"gregor/internal/security/acl"
)

const (
	// A store is slow if each check has taken more than slowCheck, for slowPeriod.
	slowCheck  = time.Second
	slowPeriod = 6 * time.Second
	// probeInterval is the pause between checks. There is none while they must decide whether the store is slow.
	probeInterval = 5 * time.Second
	// probeLifetime is how long the checks continue after the last report. It covers the usual intervals of scrapes.
	probeLifetime = 2 * time.Minute
)

// describeStore returns nil without a store.
func (r *Reporter) describeStore(rights *acl.Rights) *activity.Tier {
	if r.cfg.CheckStore == nil {
		return nil
	}

	// The store is described after the probe was read, so that the error of a check that has just ended is not missed.
	delay, undecided := r.store.read()
	t := r.cfg.Tier(rights)
	t.Delay = delay
	t.Checking = undecided && t.Error == ""
	return t
}

// storeProbe checks and times the store while somebody monitors the node. The rounds of uploads check it too seldom for
// that, and stores charge for requests. At most one goroutine runs, and it does not hold mu during a check.
type storeProbe struct {
	check      func(context.Context) error
	background func(func(context.Context))

	mu      sync.Mutex // guards the following
	running bool
	lastUse time.Time
	times   checkTimes
}

// checkTimes are those of one run of the probe.
type checkTimes struct {
	// checked reports that a check has ended, and took is the duration of the last one.
	checked bool
	took    time.Duration
	// began is when the check in progress began; it is zero between checks.
	began time.Time
	// slowSince is when the first check began since the last quick one; it is zero if there was none.
	slowSince time.Time
}

// verdict returns the delay of a slow store, or 0.
func (t checkTimes) verdict(now time.Time) (delay time.Duration, undecided bool) {
	delay = t.took
	if !t.began.IsZero() {
		delay = max(delay, now.Sub(t.began))
	}
	switch {
	case delay <= slowCheck:
		return 0, !t.checked
	case now.Sub(t.slowSince) < slowPeriod:
		return 0, true
	}
	return delay, false
}

// read starts the checks if necessary, and does not wait for them.
func (p *storeProbe) read() (delay time.Duration, undecided bool) {
	p.mu.Lock()
	defer p.mu.Unlock()

	p.lastUse = time.Now()
	if !p.running {
		p.running = true
		p.times = checkTimes{}
		p.background(p.run)
	}
	return p.times.verdict(p.lastUse)
}

func (p *storeProbe) run(ctx context.Context) {
	for ctx.Err() == nil && p.begin() {
		// The node's stop does not wait for the check, because a call to a mounted directory cannot be cancelled.
		done := make(chan struct{})
		go func() {
			defer close(done)
			_ = p.check(ctx) // The store's own report has the error.
		}()
		select {
		case <-done:
		case <-ctx.Done():
		}

		_ = wait.Sleep(ctx, p.end()) // The loop ends with ctx.
	}
}

// begin notes the start of a check, or returns false if nobody needs one.
func (p *storeProbe) begin() bool {
	p.mu.Lock()
	defer p.mu.Unlock()

	p.times.began = time.Now()
	if p.times.slowSince.IsZero() {
		p.times.slowSince = p.times.began
	}
	p.running = time.Since(p.lastUse) < probeLifetime
	return p.running
}

// end notes the end of a check, and returns the pause before the next.
func (p *storeProbe) end() time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()

	ended := checkTimes{checked: true, took: time.Since(p.times.began)}
	if ended.took > slowCheck {
		ended.slowSince = p.times.slowSince
	}
	p.times = ended

	if _, undecided := ended.verdict(time.Now()); undecided {
		return 0
	}
	return probeInterval
}
