// SPDX-License-Identifier: Apache-2.0

package api

import (
	"context"
	"sync/atomic"
	"time"
)

// keyTurns keeps reads by key from taking the processors from other requests. Go's scheduler gives
// each busy goroutine 10 ms, so a produce request would wait half a second behind 100 scans on two
// processors. Instead, searches use half of the processors, and the others wait in order of arrival.
//
// A search that takes unusually long is probably waiting for a disk. It then lets the next one begin, up to
// a second limit, which bounds the batches in memory. A search on a hanging disk gives up that
// place too, so that the other disks are still served.
type keyTurns struct {
	// computing and running are semaphores. A search holds each for a limited time.
	computing, running chan struct{}
	waiting            atomic.Int32
	// decompressing is a semaphore without a time limit. A search also takes long if its batches are huge or
	// the machine is overloaded, and more searches at a time would then delay every other request.
	decompressing chan struct{}
}

const (
	// These are the values of keyread.Budget.Work for a request that is alone, and for one that others
	// wait for. With short turns, a look-up waits little even behind many scans.
	longTurnWork  = 16 << 20
	shortTurnWork = 2 << 20

	computingTime       = 20 * time.Millisecond
	runningTime         = 5 * time.Second
	runningPerComputing = 8
)

func newKeyTurns(processors int) *keyTurns {
	n := max(processors/2, 1)
	return &keyTurns{
		computing: make(chan struct{}, n), running: make(chan struct{}, n*runningPerComputing), decompressing: make(chan struct{}, n),
	}
}

// take waits for a turn, and returns how much work it allows. The caller calls end once.
func (t *keyTurns) take(ctx context.Context) (work int, end func(), _ error) {
	t.waiting.Add(1)
	defer t.waiting.Add(-1)
	select {
	case t.running <- struct{}{}:
	case <-ctx.Done():
		return 0, nil, ctx.Err()
	}
	t.computing <- struct{}{} // This wait is short, because each holder's time is limited.

	endComputing, endRunning := releaseAfter(computingTime, t.computing), releaseAfter(runningTime, t.running)
	end = func() {
		endComputing()
		endRunning()
	}
	if t.waiting.Load() > 1 {
		return shortTurnWork, end, nil
	}
	return longTurnWork, end, nil
}

// releaseAfter releases a semaphore after a time, or when the result is called before that.
func releaseAfter(limit time.Duration, semaphore chan struct{}) func() {
	overdue := time.AfterFunc(limit, func() { <-semaphore })
	return func() {
		if overdue.Stop() {
			<-semaphore
		}
	}
}
