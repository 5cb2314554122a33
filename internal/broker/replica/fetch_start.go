// SPDX-License-Identifier: Apache-2.0

package replica

import (
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/broker/replica/partition"
)

// A follower on a full disk that is not in sync does not fetch, because it would join the in-sync set and leave it again with the
// next record. But a trim reaches followers only with their fetches, and a trim is how an operator frees a full disk.
//
//  1. Whenever its pause ends, the follower fetches from an offset that no log has. The leader refuses that, and names its
//     log start offset. It notes the follower's start, for which DeleteRecords waits, but no position.
//  2. If that start is above the follower's, the follower makes ordinary fetches and drops their records. These fetches compare
//     the logs and raise the start, so that retention deletes the segments.
//  3. Once the follower has that start, it returns to step 1. Every probe repeats the start, so a report that is lost, or that a
//     new leader has not seen, delays the trim by one pause at most.
//
// A follower that has lost all its records also begins with a probe. It gives up its offsets when it starts to copy, and an
// unclean election needs them if the leader is gone.

// beyondEveryLog is the fetch offset of a probe.
const beyondEveryLog = 1 << 62

// startProbe is the state of those steps for one partition.
type startProbe struct {
	// pause is how long the partition waits after the fetch that named it last. It is zero if that was a fetch of records.
	pause time.Duration
	// asked tells that this fetch was a probe.
	asked bool
	// wanted is the leader's start while the follower's own start is lower, and zero otherwise.
	wanted int64
	// reachedLeader tells that the leader has answered a probe in this leader epoch.
	reachedLeader bool
}

// onFullDisk tells whether the partition's log is in a directory that refuses records.
func (p *Partition) onFullDisk() bool {
	log := p.log.Load()
	return log != nil && log.Dir().Full()
}

// adjust turns the request of a partition into a probe if one is due. pause is zero unless a full disk keeps it from fetching.
func (s *startProbe) adjust(q *FetchPartition, pause time.Duration, awaitsLeader bool) {
	if pause == 0 || q.Start >= s.wanted {
		s.wanted = 0
	}
	s.pause, s.asked = pause, awaitsLeader || (pause > 0 && s.wanted == 0)
	if s.asked {
		q.From, q.LastEpoch = beyondEveryLog, NoEpoch
	}
}

// followerProbed notes the log start offset in a follower's probe.
func (p *Partition) followerProbed(f FollowerPosition) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.leader != nil && f.Start >= 0 {
		p.leader.StartedIn(partition.Replica(f.Replica), partition.Incarnation{BrokerEpoch: f.BrokerEpoch, Truncation: f.Cut}, f.Start)
		p.waiters.wakeDeleters()
	}
}

// applyProbe carries out the answer to a probe.
func (f *fetcher) applyProbe(x *followed, part *FetchedPartition, now time.Time) {
	log := x.p.log.Load()
	leads := errors.Is(kerr.ErrorForCode(part.Code), kerr.OffsetOutOfRange)
	x.probe.reachedLeader = x.probe.reachedLeader || leads

	switch {
	case leads && log != nil && part.Start > log.Start():
		x.probe.wanted = part.Start
		f.addToRequest(x)
	case x.probe.pause > 0:
		f.pauseUntil(x, now.Add(x.probe.pause))
	case leads:
		f.addToRequest(x)
	default:
		f.retryLater(x, now)
	}
}

// applyStartOnly carries out the answer to an ordinary fetch on a full disk.
func (f *fetcher) applyStartOnly(x *followed, part *FetchedPartition, now time.Time) error {
	start, withoutRecords := x.p.LogStart(), *part
	withoutRecords.Records = nil
	if err := x.p.appendFromLeader(x.epoch, &withoutRecords, &f.views); err != nil {
		return err
	}

	if x.p.LogStart() != start {
		f.newStarts = append(f.newStarts, x)
	}
	f.pauseUntil(x, now.Add(x.probe.pause))
	return nil
}
