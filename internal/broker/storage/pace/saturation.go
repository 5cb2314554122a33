// SPDX-License-Identifier: Apache-2.0

package pace

import "time"

// This file notices that a fast disk is at the limit of its bandwidth, which are the transitions G
// and H in chooser.go.
//
// The problem. A local SSD may move 200 or 3,000 MB/s, and a busy processor delays its writes too.
// So the time of one write does not show whether the second copy of each record limits the
// throughput. The queue does show a limit: megabytes gather during a commit only if records arrive as
// fast as the disk takes them. Whether the disk or the processor is that limit is found out by trying.
//
// The steps:
//
//  1. The journal is saturated while commits with more than LargeCommitBytes of entries take more than
//     two thirds of the time. Its throughput is measured meanwhile.
//  2. When that has lasted for saturatedBytes, a period of direct commits begins.
//  3. The period ends when its throughput falls behind the journal's by switchThreshold. Either the
//     load has fallen, or direct commits are slower. If that happens within writeOnceFor, no period
//     begins for the time retryAfter.
//  4. The period also ends after longestSaturation, because the measurement may be outdated.
//
// For example, producers keep 10 MB in flight to an SSD of 1,500 MB/s. Commits of 5 MB follow each
// other without a break, at 800 MB/s. After 170 ms they become direct, and reach 1,200 MB/s. If the
// load falls to 400 MB/s, the journal is used again after 600 ms.

const (
	// saturatedBytes is twice the usual size of a journal. A shorter measurement would miss much of the
	// second copy, which is written later.
	saturatedBytes    = 128 << 20
	longestSaturation = 30 * time.Second
)

// saturation decides when a fast disk's commits bypass the journal. In the zero value they do not.
type saturation struct {
	lastCommit time.Time
	// queued rises with the time of large commits, and falls twice as fast at all other times.
	queued excessTime
	// journal sums the commits, and all time that has passed, since queued was last 0.
	journal Transfer

	// The last period lasts from began to until. The next one does not begin before retryAt.
	began, until, retryAt time.Time
	// lost is how far the period is behind the journal's throughput. It is negative for a lead.
	lost time.Duration
}

func (s *saturation) isActive(now time.Time) bool { return now.Before(s.until) }

// noteCommit records a commit of any kind, and may begin or end a period.
func (s *saturation) noteCommit(now time.Time, commit Transfer, entryBytes int64) {
	elapsed := min(now.Sub(s.lastCommit), longestSaturation)
	s.lastCommit = now
	switch {
	case s.isActive(now):
		s.compare(now, Transfer{commit.Bytes, elapsed})
	case now.Before(s.retryAt):
	case entryBytes > LargeCommitBytes:
		s.measure(now, Transfer{commit.Bytes, elapsed}, commit.Took)
	default:
		s.measure(now, Transfer{commit.Bytes, elapsed}, 0)
	}
}

// measure takes the steps 1 and 2. large is the part of the progress's time that a large commit took.
func (s *saturation) measure(now time.Time, progress Transfer, large time.Duration) {
	if s.queued == 0 {
		s.journal = Transfer{}
	}
	s.journal.add(progress)

	isSaturated := s.queued.add(large - 2*(progress.Took-large))
	if isSaturated && s.journal.Bytes >= saturatedBytes {
		s.began, s.until = now, now.Add(longestSaturation)
		s.queued, s.lost = 0, 0
	}
}

// compare takes step 3. One stall or break counts for at most a quarter of the threshold.
func (s *saturation) compare(now time.Time, progress Transfer) {
	behind := progress.Took - s.journal.timeFor(progress.Bytes)
	s.lost = max(s.lost+min(behind, switchThreshold/4), -2*switchThreshold)
	if s.lost < switchThreshold {
		return
	}

	s.until = now
	if now.Sub(s.began) < writeOnceFor {
		s.retryAt = now.Add(retryAfter)
	}
}
