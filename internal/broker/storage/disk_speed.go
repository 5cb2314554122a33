// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"sync/atomic"
	"time"
)

// This file decides which logs a commit writes to the journal, and which logs it syncs directly.
// It goes by the size of a log's part of the commit, which is the bytes appended to that log since
// the previous commit.
//
// The problem. A commit through the journal is one write for any number of logs, so it has the
// lowest latency. But each record is then written twice: to the journal and, later, to its segment.
// A direct commit writes each record once, but needs about three disk operations in series. The
// journal is better while the disk has bandwidth to spare. At the limit of the bandwidth, the
// journal halves the throughput.
//
// A fixed size at which to switch does not work, because a local SSD and a cloud volume differ by a
// factor of ten or more in both latency and bandwidth. Inferring the limit from large or slow direct
// commits does not work either. A direct commit is slow at any load, and more records gather behind
// it, so the next commit is large and seems to justify another direct commit. Therefore only writes
// to the journal can show that the bandwidth is the limit.
//
// The steps:
//
//  1. Measure the latency, which is the time of the fastest synced write so far. The watchdog's
//     probes count too, because a load of only large appends writes nothing to the journal. A disk
//     with a latency of fastDiskLatency or more is called slow, and is assumed to have little
//     bandwidth.
//  2. Compare each write to the journal with the time that a direct commit should take. That time
//     is three latencies, plus two for a pause on a slow disk, or plus the time for the bytes at
//     throttledRate on a fast disk. A large write that takes longer adds the difference to a sum,
//     the excess. A quicker write subtracts from the sum.
//  3. When the excess reaches switchThreshold, the bandwidth is the limit. For the time
//     writeOnceFor, smaller parts bypass the journal too (see the table). Then the journal is tried
//     again, and one more slow write renews the decision.
//  4. Meanwhile, compare the direct commits with the slow writes to the journal. If the direct
//     commits lose switchThreshold in total, the real cause was something else, such as a busy
//     processor. The decision is withdrawn, and is not made again for the time retryAfter.
//
// A part bypasses the journal if it is larger than the size in this table (largeFromAt). The sizes
// in KiB are for a latency of up to 1 ms, and grow in proportion to the latency, up to 2 MiB.
//
//	            bandwidth to spare   at the limit
//	fast disk   2 MiB                160 KiB
//	slow disk   160 KiB              20 KiB
//
// For example, take a volume with a latency of 1 ms and 125 MiB/s. A direct commit should take 5
// ms, and parts of up to 160 KiB go to the journal. Sixteen logs with 128 KiB each make a write of
// 2 MiB, which takes 16 ms and adds 11 ms to the excess. After ten such commits the excess has
// reached 100 ms. For the next second, every part above 20 KiB is committed directly.
//
// Records that shrink are compressed before step 3 applies to them (journal_compression.go).
//
// The result has a second use. On a slow or saturated disk, tails are written through the page
// cache, so that consumers that are behind find the records in memory and do not compete with the
// commits.

const (
	fastDiskLatency = 300 * time.Microsecond
	// latencyFloor is the lowest latency that the formulas use. With a lower value, the delays of a
	// busy processor would make a fast disk seem saturated.
	latencyFloor = time.Millisecond
	// directCommitWrites is the number of writes in series of a direct commit: the records, and the file system's log and commit block.
	directCommitWrites = 3
	// throttledRate is the rate, in bytes a second, below which a fast disk counts as throttled. A
	// busy processor also delays the writes to a fast disk, but not down to this rate.
	throttledRate = 100_000_000
	// gatherLatencies is the length of a pause, as a multiple of the latency. During the pause, the
	// producers that have just received a response send their next requests.
	gatherLatencies = 2

	// largeCommitBytes is the size from which a log's part of a commit is never written twice.
	largeCommitBytes = 2 << 20
	// operationBytesPerMs, times the latency in milliseconds, is the smallest part that is worth a
	// disk operation of its own. Direct commits of smaller parts would use up a volume's operations
	// per second before they saved any bandwidth.
	operationBytesPerMs = 20 << 10
	// largeWriteOperations is the size of a large write, as a multiple of operationBytes. If a
	// smaller write is slow, its size is not the cause. While a direct commit runs, new appends
	// gather for the next commit. On a disk with spare bandwidth they must stay below this size, or
	// one direct commit would cause the next.
	largeWriteOperations = 8

	// switchThreshold is how much time the journal, or direct commits, must have lost in total
	// before the choice changes. One commit counts for at most half of it, so a single outlier
	// changes nothing.
	switchThreshold = 100 * time.Millisecond
	// writeOnceFor is how long large parts bypass the journal before the journal is tried again.
	writeOnceFor = time.Second
	// retryAfter is how long the journal is kept after direct commits have turned out to be slower.
	retryAfter = 10 * time.Second
)

// diskSpeed is what a directory knows of its disk. committer.committing guards the fields that are not atomic.
type diskSpeed struct {
	// fastest is the time of the fastest write to the journal or of a probe, or 0 before the first.
	fastest atomic.Int64
	// largeFrom is the size above which a log's part of a commit is synced in its segment. Appends read it.
	largeFrom atomic.Int64
	// decided is the last value that decide has stored in largeFrom. Comparing with it avoids a
	// store, which would invalidate the cache line that all appends read.
	decided int64
	// atLimit is set while the bandwidth is the limit.
	atLimit atomic.Bool
	// pause is how long the committer is to wait after the last commit.
	pause time.Duration

	limit bandwidthLimit
}

// isSlow reports whether the disk has the latency of a network volume or a hard disk. It returns
// false while the latency is unknown.
func (s *diskSpeed) isSlow() bool { return time.Duration(s.fastest.Load()) >= fastDiskLatency }

// isBandwidthLimited reports whether the disk is slow or at the limit of its bandwidth. Reads of
// older records from such a disk would delay the commits.
func (s *diskSpeed) isBandwidthLimited() bool { return s.isSlow() || s.atLimit.Load() }

// latency is the unit of the times and sizes that scale with the disk.
func (s *diskSpeed) latency() time.Duration {
	return max(time.Duration(s.fastest.Load()), latencyFloor)
}

// isLargePart reports whether a log's part of this size is committed directly at any load. Such an
// append does not use a tail, which would only copy the bytes once more.
func (s *diskSpeed) isLargePart(bytes int64) bool {
	return s.isSlow() && bytes > largeWriteBytes(s.latency())
}

// noteSyncedWrite lowers the measured latency if this write was the fastest so far. Any goroutine
// may call it. The next commit updates largeFrom.
func (s *diskSpeed) noteSyncedWrite(took time.Duration) {
	fastest := int64(max(took, 1))
	for {
		before := s.fastest.Load()
		if (before != 0 && before <= fastest) || s.fastest.CompareAndSwap(before, fastest) {
			return
		}
	}
}

// noteJournalWrite records a commit's write to the journal. headWrite is the fastest write of the
// journal's head, which is small under any load and so shows the latency.
func (s *diskSpeed) noteJournalWrite(now time.Time, w transfer, headWrite time.Duration) {
	s.noteSyncedWrite(min(w.took, headWrite))
	s.limit.noteJournalWrite(now, w, time.Duration(s.fastest.Load()))
}

// noteDirectCommit records a direct commit of several logs. If their parts were small, it asks the
// committer to pause. Without the pause, a producer's requests in flight would stay divided between
// two alternating commits, and each commit would need an operation for every log.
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

// decide publishes the size above which the following appends bypass the journal.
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
		// A fast disk also seems to be at its limit when the processor is busy. Direct commits of
		// small parts would need even more processor time, so a fast disk stops at this size.
		return largeWriteBytes(s.latency())
	}
	return largeCommitBytes
}

// transfer is how long the disk has taken to make some bytes durable.
type transfer struct {
	bytes int64
	took  time.Duration
}

// excess is how much longer a write to the journal has taken than a direct commit should, on a disk
// whose fastest write is given.
func (w transfer) excess(fastest time.Duration) time.Duration {
	latency := max(fastest, latencyFloor)
	if fastest < fastDiskLatency {
		return w.took - directCommitWrites*latency - time.Duration(w.bytes)*time.Second/throttledRate
	}
	return w.took - (directCommitWrites+gatherLatencies)*latency
}

// excessTime sums the excess of writes, within 0 and switchThreshold.
type excessTime time.Duration

// add reports whether the sum has reached switchThreshold, which shows the limit of the bandwidth.
func (e *excessTime) add(excess time.Duration) bool {
	sum := time.Duration(*e) + min(excess, switchThreshold/2)
	*e = excessTime(min(max(sum, 0), switchThreshold))
	return sum >= switchThreshold
}

// bandwidthLimit decides whether a disk is at the limit of its bandwidth. The zero value means that
// it is not.
type bandwidthLimit struct {
	// excess rises while large writes to the journal take longer than a direct commit should, and falls while writes take less.
	excess excessTime
	// journal sums the writes since excess was last 0, and so gives the speed of the journal under
	// load. The sum ends, and measured is set, when excess first reaches switchThreshold.
	journal  transfer
	measured bool
	// lost is how much longer the direct commits have taken than the journal would have at that
	// speed. It is negative while the direct commits are faster.
	lost time.Duration

	// The bandwidth counts as the limit until reachedUntil. That decision is not made again before
	// retryAt.
	reachedUntil, retryAt time.Time
}

func operationBytes(latency time.Duration) int64 {
	return min(operationBytesPerMs*latency.Microseconds()/1000, largeCommitBytes)
}

func largeWriteBytes(latency time.Duration) int64 {
	return min(largeWriteOperations*operationBytes(latency), largeCommitBytes)
}

func (b *bandwidthLimit) reached(now time.Time) bool { return now.Before(b.reachedUntil) }

func (b *bandwidthLimit) noteJournalWrite(now time.Time, w transfer, fastest time.Duration) {
	// While the large parts bypass the journal, its writes say nothing about how it would do with them.
	if b.reached(now) || now.Before(b.retryAt) {
		return
	}
	excess := w.excess(fastest)
	if excess > 0 && w.bytes < largeWriteBytes(max(fastest, latencyFloor)) {
		return
	}

	atLimit := b.excess.add(excess)
	if b.excess == 0 {
		*b = bandwidthLimit{}
		return
	}
	if !b.measured {
		b.journal.bytes += w.bytes
		b.journal.took += w.took
	}
	if atLimit {
		b.measured = true
		b.lost = min(b.lost, 0)
		b.reachedUntil = now.Add(writeOnceFor)
	}
}

// noteDirectCommit withdraws the decision if direct commits are even slower than the journal was.
// That happens when the processor, and not the disk, delays both.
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
