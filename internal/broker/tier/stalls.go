// SPDX-License-Identifier: Apache-2.0

package tier

import (
	"time"

	"gregor/internal/broker/meta"
	"gregor/internal/broker/replica"
	"gregor/internal/broker/storage"
	"gregor/internal/broker/tier/plan"
)

// stallRounds is for how many intervals of rounds compaction waits for an upload. Going on costs a new copy of the whole log.
const stallRounds = 30

// CleaningPermit returns the offset up to which a log may be compacted although it is not uploaded, or 0.
func (s *Service) CleaningPermit(log *storage.Log) int64 {
	stall, ok := s.currentStalls()[log]
	if !ok {
		return 0
	}
	if truncations, _ := log.Truncations(); truncations != stall.Truncations {
		return 0
	}
	return stall.Permitted
}

func (s *Service) currentStalls() map[*storage.Log]plan.Stall {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.stalls
}

// watchStalls follows the compacted replicas whose cleaning waits for uploads. It does not use the store.
func (s *Service) watchStalls() {
	img, now := s.cfg.Image(), time.Now()
	before, stalls := s.currentStalls(), map[*storage.Log]plan.Stall{}
	overdue := map[*storage.Log]*replica.Partition{}
	for _, p := range s.cfg.Table().All() {
		log := p.Log()
		backlog, ok := backlogOf(img, p, log)
		if !ok {
			continue
		}
		stalls[log] = before[log].Observe(backlog, now)
		if stalls[log].Overdue(now, stallRounds*s.settings().Interval) {
			overdue[log] = p
		}
	}

	if len(overdue) > 0 {
		s.permitCleaning(stalls, overdue)
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	s.stalls = stalls
}

func (s *Service) permitCleaning(stalls map[*storage.Log]plan.Stall, overdue map[*storage.Log]*replica.Partition) {
	img, err := s.CurrentImage(s.ctx)
	if err != nil {
		return // The next round asks again.
	}

	for log, p := range overdue {
		next := stalls[log].Advance(img.LastPoint(), img.PointUnfinished())
		if !next.Leads {
			stalls[log] = next
			continue
		}

		l, err := s.leadingIn(meta.PartitionID{Topic: p.ID(), Index: p.Index()}, next.LeaderEpoch)
		if err != nil {
			continue
		}
		if next.Permitted > 0 && stalls[log].Permitted == 0 {
			s.cfg.Log.Warn("compaction no longer waits for the uploads of a log, so it will be uploaded anew", "log", log.Name().String())
		}
		l.permitted.Store(max(l.permitted.Load(), next.Permitted))
		stalls[log] = next
	}
}

func backlogOf(img *meta.Image, p *replica.Partition, log *storage.Log) (b plan.Backlog, ok bool) {
	if log == nil || !p.Remote().Backup || !log.Config().Compact || img.Restoring(p.ID()) {
		return b, false
	}

	b.Pointer, _ = img.Pointer(p.ID(), p.Index())
	b.Truncations, _ = log.Truncations()
	b.Stable = p.LastStable()
	b.LeaderEpoch, b.Leads = p.LeaderEpoch() // It comes last, so that a leader's offset is never taken for a follower's.
	if b.Stable <= b.Pointer.End {
		return b, false
	}

	rolled, err := log.SegmentBase(b.Stable)
	return b, err == nil && rolled > b.Pointer.End
}
