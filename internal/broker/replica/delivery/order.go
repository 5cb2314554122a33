// SPDX-License-Identifier: Apache-2.0

package delivery

import (
	"maps"
	"slices"
	"time"

	"gregor/internal/base/memory"
	"gregor/internal/broker/replica"
	"gregor/internal/broker/replica/inflight"
)

// shortestWait is the least that waitLimit lets a fetch wait.
const shortestWait = 2 * time.Millisecond

// learnedBytes is about what the keys of one ordinary read add to a window.
const learnedBytes = 64 << 10

// learn tells the window the keys of a read, and releases the read.
func (f *fetch) learn(p *partition, s *scanner, read replica.Read, first int64) error {
	defer release(read.Slice)
	if err := s.scanKeys(read, first); err != nil {
		return p.scanError(err)
	}
	if err := p.ended(); err != nil {
		return err // A former leader may have truncated its log during the read.
	}

	p.change(f.settings, func(w *inflight.Window, _ time.Time) { w.Learn(s.keys) })
	return nil
}

// mayLearn reports whether the node has the memory to look for further keys. A window without waiting
// records always may, so a lack of memory makes a group slower, but does not stop it.
func (p *partition) mayLearn() bool {
	p.mu.Lock()
	blocked := p.window.Stats().Blocked
	p.mu.Unlock()
	return blocked == 0 || memory.Process().Admit(memory.Groups, learnedBytes) == nil
}

// keyBytes returns the memory that the keys of all share partitions take.
func (s *Service) keyBytes() (bytes int64) {
	for _, p := range s.allPartitions() {
		p.mu.Lock()
		if p.window != nil {
			bytes += p.window.KeyBytes()
		}
		p.mu.Unlock()
	}
	return bytes
}

func (s *Service) allPartitions() []*partition {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Collect(maps.Values(s.partitions))
}

// waitLimit shortens the wait of a fetch while records may wait for the locks of its own member.
//
// A client that prefetches, such as franz-go, sends its acknowledgements only after the response to
// the next fetch, and that fetch would wait for these acknowledgements. A quarter of the time since the
// last delivery delays the next record by at most a quarter of a job, and causes few empty responses.
func (f *fetch) waitLimit(left time.Duration) time.Duration {
	if !f.settings.Ordered || !slices.ContainsFunc(f.watched, f.mayHoldBack) {
		return left
	}

	f.session.mu.Lock()
	defer f.session.mu.Unlock()
	return min(left, max(shortestWait, time.Since(f.session.lastDelivery)/4))
}

func (f *fetch) mayHoldBack(p *partition) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.window != nil && p.window.MayWaitFor(f.session.holder)
}
