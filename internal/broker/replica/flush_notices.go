// SPDX-License-Identifier: Apache-2.0

package replica

import (
	"slices"
	"time"

	"gregor/internal/base/wait"
	"gregor/internal/broker/storage"
)

// A follower tells its leader what it has flushed. While its commits are quick, the fetcher carries them out
// itself, and its next fetch has the flushed ends. Otherwise that fetch is parked at the leader when the commit
// ends, and a flush notice is sent on another connection.

// queueFlushed queues p to have its flushed end reported to the leader. It is called under p's mutex.
func (f *fetcher) queueFlushed(p *Partition) {
	f.mu.Lock()
	f.flushed = append(f.flushed, p)
	held := f.holdsNotices
	f.mu.Unlock()
	if !held {
		wait.Wake(f.wakeNotices)
	}
}

// noteAppended remembers a directory whose commit the fetcher has to start.
func (f *fetcher) noteAppended(log *storage.Log) {
	if log != nil && !slices.Contains(f.uncommitted, log.Dir()) {
		f.uncommitted = append(f.uncommitted, log.Dir())
	}
}

// commit starts the commits of what was appended, and holds the notices back until releaseNotices.
func (f *fetcher) commit() {
	if len(f.uncommitted) == 0 {
		return
	}
	f.mu.Lock()
	f.holdsNotices = true
	f.mu.Unlock()
	for _, d := range f.uncommitted {
		if f.allButOne > 0 {
			d.RequestCommit() // A fetcher that hung in the commit would delay the records that need not wait for this disk.
		} else {
			d.Commit()
		}
	}
	f.uncommitted = f.uncommitted[:0]
}

// releaseNotices is called before the fetcher waits. It has a notice sent if the next fetch lacks a flushed end.
func (f *fetcher) releaseNotices() {
	f.mu.Lock()
	if !f.holdsNotices {
		f.mu.Unlock()
		return
	}
	f.holdsNotices = false
	f.held = append(f.held[:0], f.flushed...)
	clear(f.flushed)
	f.flushed = f.flushed[:0]
	f.mu.Unlock()
	for _, p := range f.held {
		if p.hasUntoldFlush() {
			f.queueFlushed(p)
		}
	}
	clear(f.held)
}

// sendNotices sends flush notices to the leader until the set is closed. What is flushed
// while one is under way goes into the next.
func (f *fetcher) sendNotices() {
	ctx := f.set.ctx
	var ps, told []*Partition
	var n FlushNotice
	failures := 0

	for {
		select {
		case <-f.wakeNotices:
		case <-ctx.Done():
			return
		}

		f.mu.Lock()
		ps = append(ps[:0], f.flushed...)
		clear(f.flushed)
		f.flushed = f.flushed[:0]
		n = FlushNotice{Flushed: n.Flushed[:0]}
		if f.release {
			n.Session, n.SessionEpoch, f.release = f.parked[0], f.parked[1], false
		}
		f.mu.Unlock()

		n.BrokerEpoch = f.set.brokerEpoch()
		slices.SortFunc(ps, func(a, b *Partition) int { return bytesCompare(&a.id, &b.id) })
		told = told[:0]
		for _, p := range ps {
			if e, ok := p.takeFlushedEnd(); ok {
				n.Flushed, told = append(n.Flushed, e), append(told, p)
			}
		}
		if n.Session == 0 && len(n.Flushed) == 0 {
			continue
		}

		left, err := f.src.Notify(ctx, &n)
		for i, p := range told {
			if err != nil || slices.Contains(left, i) {
				p.requeueFlushedEnd(n.Flushed[i])
			}
		}
		if err == nil && len(left) == 0 {
			failures = 0
			continue
		}

		failures++
		select {
		case <-time.After(f.backOff(failures) / 4):
		case <-ctx.Done():
		}
	}
}
