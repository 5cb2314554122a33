// SPDX-License-Identifier: Apache-2.0

package tier

import (
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/base/span"
	"gregor/internal/base/steady"
	"gregor/internal/base/wait"
	"gregor/internal/broker/meta"
	metaplan "gregor/internal/broker/meta/plan"
	"gregor/internal/broker/tier/plan"
)

// roundPause is the least time between two rounds, which many changes of the metadata would otherwise start one after another.
const roundPause = 200 * time.Millisecond

// runRounds starts a round every remote.log.manager.task.interval.ms, and after changes of topics.
func (s *Service) runRounds() {
	interval := time.NewTicker(s.settings().Interval)
	defer interval.Stop()
	disks := time.NewTicker(time.Second)
	defer disks.Stop()
	wait.Wake(s.wakeRound)
	for {
		select {
		case <-s.ctx.Done():
			return
		case <-disks.C:
			s.reader.tidy()
			continue
		case <-interval.C:
		case <-s.wakeRound:
		}
		began := time.Now()
		s.round()
		wait.Wake(s.wakeStore)
		s.watchStalls()
		_ = wait.Sleep(s.ctx, max(min(roundPause, s.settings().Interval/2), time.Since(began))) // The loop ends above.
	}
}

// round applies settings and retention to the pointers of all partitions that this broker leads, and queues those that
// need the store.
func (s *Service) round() {
	wall := s.cfg.Now()
	now := s.cfg.Clock.ReadForRetention(wall)
	img := s.cfg.Image()
	s.forgetDeposed(img)
	s.counts.forgetDeleted(img)
	s.watchDisks()
	var changes []metaplan.PointerChange
	var changed, due []*ledPartition
	var former []meta.Pointer
	for _, p := range s.cfg.Table().All() {
		if _, has := img.Pointer(p.ID(), p.Index()); !has && !p.Remote().Tiered && !p.Remote().Backup {
			continue
		}
		l, err := s.leading(p)
		if err != nil {
			continue
		}
		v, err := s.viewForRound(l)
		if err != nil {
			continue // It is led elsewhere now, or its disk is unresponsive or has reported its failure.
		}
		change, differs := l.nextPointer(v, now)
		if differs {
			changes, changed = append(changes, change), append(changed, l)
			former = append(former, v.pointer)
		} else {
			l.update(func(r *partitionReport) { r.retention = failure{} })
		}
		if l.measure(v, wall) || differs {
			due = append(due, l)
		}
	}
	for i, err := range s.commitAll(s.cfg.Clock.Stamp(wall), changes) {
		s.noteRetention(changed[i], err)
		if err == nil {
			s.logExpired(changed[i].partition.Topic(), former[i], changes[i])
		}
	}
	s.enqueue(due...)
	s.measureLed()
}

// nextPointer returns the change of the pointer that is due without a manifest, if there is one.
func (l *ledPartition) nextPointer(v *view, now steady.Time) (_ metaplan.PointerChange, differs bool) {
	if errors.Is(l.reported().upkeep.err, plan.ErrMismatch) {
		return metaplan.PointerChange{}, false
	}
	next := plan.Follow(v.policy, v.pointer, v.local)
	start, byAge := plan.Expire(v.policy, v.pointer, v.manifest, v.local, now)
	if byAge && start > v.pointer.End && !v.log.IsOlder(v.pointer.End, start, span.Millis(v.policy.RetentionMs), now) {
		// An index was wrong, or a segment has no timestamps and was written lately. The store's part goes all the same.
		start = v.pointer.End
	}
	if start > v.pointer.Start {
		next = plan.RaiseStart(next, start, v.manifest, v.local)
	}
	change := l.change(v, next)
	change.ByAge = byAge
	return change, next != v.pointer
}

// logExpired logs the records that a committed change of a pointer has deleted by retention.
func (s *Service) logExpired(topic string, former meta.Pointer, change metaplan.PointerChange) {
	staysTiered := former.Mode == meta.ModeTiered && change.Pointer.Mode == meta.ModeTiered
	if s.cfg.RetentionLog == nil || !staysTiered || change.Pointer.Start <= former.Start {
		return
	}
	limit := "retention.bytes"
	if change.ByAge {
		limit = "retention.ms"
	}
	s.cfg.RetentionLog.Info("retention deleted records", "topic", topic, "partition", change.Index,
		"first_offset", former.Start, "last_offset", change.Pointer.Start-1, "limit", limit)
}

func (s *Service) noteRetention(l *ledPartition, err error) {
	if !errors.Is(err, kerr.InvalidTimestamp) {
		err = nil // The next round decides anew, and a controller that is away has a cause of its own.
	}
	l.update(func(r *partitionReport) {
		if r.retention.set(err, s.cfg.Now()) {
			s.cfg.Log.Error("the retention of a tiered partition has stopped", "topic", l.partition.Topic(), "partition", l.id.Index, "error", err)
		}
	})
}

// measure notes how far the uploads are behind, and returns whether the partition needs upkeep.
func (l *ledPartition) measure(v *view, now time.Time) (due bool) {
	uploads := len(plan.Uploads(v.policy, v.pointer, v.local, now.UnixMilli(), v.image.PointUnfinished()).Ranges) > 0
	l.update(func(r *partitionReport) {
		r.lagSegments, r.lagBytes = 0, 0
		if v.policy.Uploads() {
			r.lagSegments, r.lagBytes = v.local.Lag(v.pointer)
		}
		if !uploads {
			r.dueSince = time.Time{}
		} else if r.dueSince.IsZero() {
			r.dueSince = now
		}
		due = uploads || !r.hasSettled || r.settled != v.pointer || r.settledPoint != oldestPoint(v.image)
	})
	return due || plan.CheckGap(v.pointer, v.local.Start) != nil || (v.manifest != nil && plan.PiecesWrong(v.policy, v.manifest, v.local))
}

// oldestPoint returns the number of the oldest backup point that is kept, or 0.
func oldestPoint(img *meta.Image) int64 {
	for p := range img.Points() {
		return p.Number
	}
	return 0
}

// diskTrend has two samples of a disk's free space, the older of which is up to two periods old.
type diskTrend struct{ older, newer diskSample }

type diskSample struct {
	at   time.Time
	free int64
}

const trendPeriod = 5 * time.Minute

// add returns in how much time the disk will be full if it goes on filling as it does; 0: it does not fill.
func (t *diskTrend) add(now diskSample) time.Duration {
	if t.older.at.IsZero() {
		t.older, t.newer = now, now
	} else if now.at.Sub(t.newer.at) >= trendPeriod {
		t.older, t.newer = t.newer, now
	}
	used := t.older.free - now.free
	if used <= 0 {
		return 0
	}
	const longest = 365 * 24 * time.Hour
	left := float64(now.at.Sub(t.older.at)) * float64(now.free) / float64(used)
	return max(time.Duration(min(left, float64(longest))), time.Second)
}

func (s *Service) watchDisks() {
	fullIn := map[string]time.Duration{}
	for _, d := range s.cfg.Table().Dirs() {
		usage, err := d.Usage()
		if err != nil {
			continue
		}
		if s.disks[d] == nil {
			s.disks[d] = &diskTrend{}
		}
		if left := s.disks[d].add(diskSample{time.Now(), usage.Free}); left > 0 {
			fullIn[d.Path()] = left
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.fullIn = fullIn
}
