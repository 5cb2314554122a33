// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"sync/atomic"
	"time"
)

// The times of the journal's writes tell two things about a disk, without a trial:
//
//   - The fastest write is its latency. A local SSD answers within fastDiskLatency. Slower disks, such as cloud volumes, also
//     have little bandwidth, so their tails are written through the page cache, where readers that are behind find the
//     records, and large parts of commits are never written twice. The watchdog's probes count too, because a load of
//     large parts alone writes nothing to the journal.
//   - If large writes keep taking longer than a direct commit would, the bandwidth is the limit. Writing records twice then halves
//     the throughput, so for a while every log with enough bytes for an operation of its own is committed directly.
//
// Only writes to the journal are evidence of that. Direct commits are slow, and so large, at any load, and would confirm themselves.
const (
	fastDiskLatency = 300 * time.Microsecond
	// latencyFloor keeps the delays of a busy processor from counting as those of a fast disk.
	latencyFloor = time.Millisecond
	// directCommitWrites is the number of writes in series of a direct commit: the records, and the file system's log and commit block.
	directCommitWrites = 3
	// throttledRate is in bytes a second. A busy processor delays the writes to a fast disk too, but leaves them faster than this.
	throttledRate = 100_000_000
	// gatherLatencies is the pause in which producers that have just been answered send their next requests.
	gatherLatencies = 2

	// largeCommitBytes is the size from which a log's part of a commit is never written twice.
	largeCommitBytes = 2 << 20
	// operationBytesPerMs is that size at the limit of the bandwidth, for each millisecond of latency. Smaller parts would use
	// up a volume's operations before they save any of its bandwidth.
	operationBytesPerMs = 20 << 10
	// largeWriteOperations is the size of a large write in such parts. Smaller ones are not slow because of their size. It must be more
	// than a log gathers during a direct commit below the limit, or one direct commit would cause the next.
	largeWriteOperations = 8

	// switchThreshold is the time that one way must have lost against the other. One commit counts for half of it at most.
	switchThreshold = 100 * time.Millisecond
	// writeOnceFor is the time after which the journal gets the next large commit. One slow write then renews it.
	writeOnceFor = time.Second
	// retryAfter follows direct commits that have lost.
	retryAfter = 10 * time.Second
)

// diskSpeed is what a directory knows of its disk. committer.committing guards the fields that are not atomic.
type diskSpeed struct {
	// fastest is the time of the fastest write to the journal or of a probe, or 0 before the first.
	fastest atomic.Int64
	// largeFrom is the size above which a log's part of a commit is synced in its segment. Appends read it.
	largeFrom atomic.Int64
	// decided is the last size that decide has published. Other commits leave the appends' cache line alone.
	decided int64
	// atLimit is set while the bandwidth is the limit.
	atLimit atomic.Bool
	// pause is how long the committer is to wait after the last commit.
	pause time.Duration

	limit bandwidthLimit
}

// isSlow is false while the latency is unknown.
func (s *diskSpeed) isSlow() bool { return time.Duration(s.fastest.Load()) >= fastDiskLatency }

// isBandwidthLimited tells whether readers that are behind would compete with the commits for the disk.
func (s *diskSpeed) isBandwidthLimited() bool { return s.isSlow() || s.atLimit.Load() }

// latency is the unit of the times and sizes that scale with the disk.
func (s *diskSpeed) latency() time.Duration {
	return max(time.Duration(s.fastest.Load()), latencyFloor)
}

// isLargePart tells whether so many bytes of a log are committed directly at any load. A tail would only copy them once more.
func (s *diskSpeed) isLargePart(bytes int64) bool {
	return s.isSlow() && bytes > largeWriteBytes(s.latency())
}

// noteSyncedWrite may be called by any goroutine. The size for appends follows with the next commit.
func (s *diskSpeed) noteSyncedWrite(took time.Duration) {
	fastest := int64(max(took, 1))
	for {
		before := s.fastest.Load()
		if (before != 0 && before <= fastest) || s.fastest.CompareAndSwap(before, fastest) {
			return
		}
	}
}

// noteJournalWrite also gets the fastest write of the journal's head, which is small under any load.
func (s *diskSpeed) noteJournalWrite(now time.Time, w transfer, headWrite time.Duration) {
	s.noteSyncedWrite(min(w.took, headWrite))

	allowed := directCommitWrites * s.latency()
	if s.isSlow() {
		allowed += gatherLatencies * s.latency()
	} else {
		allowed += time.Duration(w.bytes) * time.Second / throttledRate
	}
	s.limit.noteJournalWrite(now, w, allowed, s.latency())
}

// noteDirectCommit asks for a pause if the parts were small. A producer's requests in flight would otherwise stay divided
// between two commits that take turns, each with an operation for every log.
func (s *diskSpeed) noteDirectCommit(now time.Time, c transfer, logs int) {
	if s.isLargePart(c.bytes / int64(logs)) {
		return
	}
	s.limit.noteDirectCommit(now, c)
	if s.limit.reached(now) && s.isSlow() {
		s.pause = gatherLatencies * s.latency()
	}
}

func (s *diskSpeed) takePause() time.Duration {
	pause := s.pause
	s.pause = 0
	return pause
}

// decide sets the size for the appends that follow.
func (s *diskSpeed) decide(now time.Time) {
	if size := s.largeFromAt(now); size != s.decided {
		s.decided = size
		s.largeFrom.Store(size)
		s.atLimit.Store(s.limit.reached(now))
	}
}

func (s *diskSpeed) largeFromAt(now time.Time) int64 {
	switch {
	case s.isSlow() && s.limit.reached(now):
		return operationBytes(s.latency())
	case s.isSlow() || s.limit.reached(now):
		// A fast disk seems slow whenever the processor is busy, and smaller direct commits would cost more of that.
		return largeWriteBytes(s.latency())
	}
	return largeCommitBytes
}

// transfer is how long the disk has taken to make some bytes durable.
type transfer struct {
	bytes int64
	took  time.Duration
}

// bandwidthLimit decides whether a disk is at the limit of its bandwidth. The zero value says no.
type bandwidthLimit struct {
	// excess rises while large writes to the journal take longer than a direct commit should, and falls while writes take less.
	excess time.Duration
	// journal sums the writes from when excess was 0 until it first reached its limit, which sets measured.
	journal  transfer
	measured bool
	// lost is how much longer the direct commits since then have taken than such writes. It is negative while they gain.
	lost time.Duration

	// reachedUntil is when the last finding expires, and there is no new one before retryAt.
	reachedUntil, retryAt time.Time
}

func operationBytes(latency time.Duration) int64 {
	return min(operationBytesPerMs*latency.Microseconds()/1000, largeCommitBytes)
}

func largeWriteBytes(latency time.Duration) int64 {
	return min(largeWriteOperations*operationBytes(latency), largeCommitBytes)
}

func (b *bandwidthLimit) reached(now time.Time) bool { return now.Before(b.reachedUntil) }

func (b *bandwidthLimit) noteJournalWrite(now time.Time, w transfer, allowed, latency time.Duration) {
	// While the large parts bypass the journal, its writes say nothing about how it would do with them.
	if b.reached(now) || now.Before(b.retryAt) {
		return
	}
	excess := w.took - allowed
	if excess > 0 && w.bytes < largeWriteBytes(latency) {
		return
	}

	b.excess = min(b.excess+min(excess, switchThreshold/2), switchThreshold)
	if b.excess <= 0 {
		*b = bandwidthLimit{}
		return
	}
	if !b.measured {
		b.journal.bytes += w.bytes
		b.journal.took += w.took
	}
	if b.excess == switchThreshold {
		b.measured = true
		b.lost = min(b.lost, 0)
		b.reachedUntil = now.Add(writeOnceFor)
	}
}

// noteDirectCommit withdraws a finding if direct commits are slower still, as when it is the processor that delays both.
func (b *bandwidthLimit) noteDirectCommit(now time.Time, c transfer) {
	if !b.reached(now) {
		return
	}

	// The first commits also write what the journal has left in the page cache, so each counts for little.
	inJournal := time.Duration(float64(b.journal.took) * float64(c.bytes) / float64(b.journal.bytes))
	b.lost = max(b.lost+min(c.took-inJournal, switchThreshold/4), -writeOnceFor)
	if b.lost >= switchThreshold {
		*b = bandwidthLimit{retryAt: now.Add(retryAfter)}
	}
}
