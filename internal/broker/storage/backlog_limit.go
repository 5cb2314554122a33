// SPDX-License-Identifier: Apache-2.0

package storage

import "time"

const (
	// backlogTime is how long the disk should need for the backlog. The metadata log waits that long for a commit, so it is
	// well below an election timeout.
	backlogTime = 400 * time.Millisecond
	// longestLatency bounds the latency for which the backlog grows.
	longestLatency = time.Second

	leastBacklog = 1 << 20
	mostBacklog  = 256 << 20
	// A device may take a first burst much faster than it can sustain. So a commit vouches for at most backlogGrowth times
	// its own size, or for burstBacklog.
	backlogGrowth = 4
	burstBacklog  = 8 << 20

	// A commit counts for one to two limitPeriods, so that a single slow one does not lower the limit.
	limitPeriod = time.Second
)

// backlogLimit derives from recent commits how many bytes may wait for the disk. It is pure, and its zero value is ready.
type backlogLimit struct {
	// current and previous are the most that a commit has vouched for, in the period that began at since and in the one before.
	current, previous int64
	since             time.Time
	// latency is how long a sync takes that waits behind nothing, or 0 if that was never measured.
	latency time.Duration
}

func (l *backlogLimit) bytes() int64 {
	return min(max(l.current, l.previous, leastBacklog), mostBacklog)
}

func (l *backlogLimit) committed(now time.Time, bytes int64, took time.Duration) {
	if age := now.Sub(l.since); age >= limitPeriod {
		l.previous, l.current, l.since = l.current, 0, now
		if age >= 2*limitPeriod {
			l.previous = 0
		}
	}
	l.latency = min(l.latency, took)

	// Smaller commits do not shorten the latency. Without time for it, a distant disk would get ever less to do.
	allowed := backlogTime + 2*min(l.latency, longestLatency)
	byRate := float64(bytes) * float64(allowed) / float64(max(took, time.Microsecond))
	byGrowth := max(backlogGrowth*bytes, burstBacklog)
	l.current = max(l.current, int64(min(byRate, float64(byGrowth))))
}
