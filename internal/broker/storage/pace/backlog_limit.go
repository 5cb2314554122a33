// SPDX-License-Identifier: Apache-2.0

package pace

import (
	"math"
	"time"
)

const (
	// backlogTime is how long the disk should need to commit the whole backlog. A commit of the
	// metadata log may have to wait that long, so the time is well below an election timeout.
	backlogTime = 400 * time.Millisecond
	// The backlog may take backlogSyncs latencies longer than backlogTime, because it spans two
	// commits of up to two syncs each. Smaller commits do not shorten a disk's latency, so without
	// this allowance the limit of a distant disk would keep falling. A latency counts as at most
	// longestLatency.
	backlogSyncs   = 5
	longestLatency = time.Second

	// LeastBacklog and mostBacklog are the lowest and the highest limit, in bytes.
	LeastBacklog = 4 << 20
	mostBacklog  = 256 << 20
	// A device may take a first burst much faster than it can sustain. So the limit is at most
	// backlogGrowth times the largest recent commit, or burstBacklog if that is more.
	backlogGrowth = 4
	burstBacklog  = 8 << 20

	// commitHalfLife is the time after which a past commit has half its weight in the estimate.
	commitHalfLife = 500 * time.Millisecond

	// A commit stalls if it takes stallFactor times as long as its bytes need at the recent rate,
	// and shortestStall and backlogSyncs latencies longer than that.
	stallFactor   = 4
	shortestStall = 100 * time.Millisecond
)

// BacklogLimit derives from recent commits how many bytes may wait for the disk. The zero value is
// ready for use.
//
// It averages over several commits. The rate of a single commit is misleading, because a sync also
// writes what has been appended for the next commit.
type BacklogLimit struct {
	// sumBytes and sumSeconds are the total size and duration of all commits, and largest is the
	// size of the largest commit. Each commit is weighted by its age at the time last, when the
	// latest commit ended.
	sumBytes, sumSeconds, largest float64
	last                          time.Time
	// Latency is how long a sync takes on the idle disk, or 0 if that was never measured. The
	// caller sets it, and a quicker commit lowers it.
	Latency time.Duration
}

// Committed records a commit that has just ended.
func (l *BacklogLimit) Committed(now time.Time, bytes int64, took time.Duration) {
	weight := math.Exp2(-now.Sub(l.last).Seconds() / commitHalfLife.Seconds())
	l.last = now
	l.sumBytes = weight*l.sumBytes + float64(bytes)
	l.sumSeconds = weight*l.sumSeconds + took.Seconds()
	l.largest = max(weight*l.largest, float64(bytes))
	l.Latency = min(l.Latency, took)
}

// Bytes returns how many bytes may wait for the disk.
func (l *BacklogLimit) Bytes() int64 {
	allowed := backlogTime + backlogSyncs*min(l.Latency, longestLatency)
	byRate := l.sumBytes * allowed.Seconds() / max(l.sumSeconds, time.Microsecond.Seconds())
	byGrowth := max(backlogGrowth*l.largest, burstBacklog)
	return max(int64(min(byRate, byGrowth, mostBacklog)), LeastBacklog)
}

// IsStall reports whether a running commit of this size and age waits for a disk that has stopped.
// A disk that is merely at its limit takes about as long as the recent commits predict.
func (l *BacklogLimit) IsStall(bytes int64, age time.Duration) bool {
	beyondLatency := age - shortestStall - backlogSyncs*min(l.Latency, longestLatency)
	return beyondLatency > 0 && beyondLatency.Seconds()*l.sumBytes >= stallFactor*float64(bytes)*l.sumSeconds
}
