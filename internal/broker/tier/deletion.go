// SPDX-License-Identifier: Apache-2.0

package tier

import (
	"context"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"gregor/internal/base/wait"
	"gregor/internal/broker/meta"
	metaplan "gregor/internal/broker/meta/plan"
	"gregor/internal/broker/tier/plan"
)

// deletionsPerTurn bounds the deletions after which a partition makes room for others.
const deletionsPerTurn = 500

// tidy commits the removal of expired entries, and deletes removed and abandoned objects. It returns whether there may be more
// to do. The caller has the turn.
func (s *Service) tidy(ctx context.Context, l *ledPartition) (more bool, err error) {
	v, err := s.settledView(ctx, l)
	if err != nil {
		return false, err
	}
	m := v.manifest
	deletable := plan.Deletable(m, v.image, l.deleted)
	l.update(func(r *partitionReport) { r.undeleted = len(deletable) })
	if len(deletable) > 0 {
		return true, s.deleteRemoved(ctx, l, v, deletable[:min(len(deletable), deletionsPerTurn)])
	}
	if m.Outdated(v.pointer, plan.PiecesWrong(v.policy, m, v.local), len(l.deleted)) {
		return true, s.commitManifest(ctx, l, plan.Change{})
	}
	if next, ok := m.Retire(v.pointer, l.epoch, len(l.deleted), v.image); ok && !v.policy.Uploads() {
		if err := s.compare(ctx, l, v); err != nil {
			return false, err
		}
		l.deleted, l.swept = nil, time.Time{}
		l.unswept = true
		return true, s.commitPointer(ctx, l, v, next)
	}
	if l.unswept && (l.swept.IsZero() || time.Since(l.swept) >= comparisonLife) {
		return false, s.deleteAbandoned(ctx, l, v)
	}
	return false, nil
}

func (s *Service) deleteRemoved(ctx context.Context, l *ledPartition, v *view, removed []plan.Removed) error {
	if err := s.compare(ctx, l, v); err != nil {
		return err
	}
	keys := make([]string, len(removed))
	for i, r := range removed {
		keys[i] = r.Key(l.dir)
	}
	if err := s.deleteAll(ctx, l.partition.Topic(), keys); err != nil {
		return err
	}
	if l.deleted == nil {
		l.deleted = map[meta.ObjectName]bool{}
	}
	for _, r := range removed {
		l.deleted[r.Name] = true
	}
	return nil
}

// deleteAbandoned deletes what failed attempts and earlier leaders have left.
func (s *Service) deleteAbandoned(ctx context.Context, l *ledPartition, v *view) error {
	if err := s.compare(ctx, l, v); err != nil {
		return err
	}
	data, err := s.list(ctx, l.dir.DataDir(), "")
	if err != nil {
		return err
	}
	manifests, err := s.list(ctx, l.dir.ManifestDir(), "")
	if err != nil {
		return err
	}
	if err := s.deleteAll(ctx, l.partition.Topic(), plan.Abandoned(v.manifest, v.image, l.dir, data, manifests)); err != nil {
		return err
	}
	l.swept, l.unswept = time.Now(), false
	return nil
}

// deleteAll deletes objects, unless the last check has found the store unusable.
func (s *Service) deleteAll(ctx context.Context, topic string, keys []string) error {
	if _, err := s.health.failure(); err != nil {
		return err
	}
	counts := s.counts.of(topic)
	return wait.InParallel(len(keys), s.settings().Deletions, func(i int) error {
		counts.DeleteRequests.Add(1)
		err := s.deletions.do(ctx, func() error { return s.store.Delete(ctx, keys[i]) })
		if err != nil {
			counts.DeleteErrors.Add(1)
		}
		return withAdvice(err)
	})
}

// startEmptying deletes the objects of deleted topics in the background, if this is the active broker with the lowest id.
func (s *Service) startEmptying() {
	img := s.cfg.Image()
	for b := range img.Brokers() {
		if b.ID == s.cfg.Settings().NodeID {
			break
		}
		if b.Active() {
			return
		}
	}
	topics := slices.DeleteFunc(slices.Collect(img.DeletedTopics()), func(t meta.DeletedTopic) bool { return img.PointKeeps(t.Point) })
	if len(topics) == 0 || s.emptying.Swap(true) {
		return
	}
	s.spawn(func() {
		defer s.emptying.Store(false)
		if err := s.emptyTopics(img, topics); err != nil && s.ctx.Err() == nil {
			s.cfg.Log.Warn("the objects of a deleted topic cannot be deleted now", "error", err)
		}
	})
}

// emptyTopics deletes the objects of topics. A topic's record goes only when a later pass finds none, because its leaders may
// still have been uploading.
func (s *Service) emptyTopics(img *meta.Image, topics []meta.DeletedTopic) error {
	var emptied []meta.UUID
	for _, t := range topics {
		found, err := s.deleteBelow(t.Name, plan.TopicDir(img.ClusterID(), t.ID))
		if err != nil {
			return err
		}
		if at, seen := s.emptiedAt[t.ID]; found || !seen {
			s.emptiedAt[t.ID] = time.Now()
		} else if time.Since(at) >= s.settings().Store.Timeout {
			emptied = append(emptied, t.ID)
			delete(s.emptiedAt, t.ID)
		}
	}
	if len(emptied) == 0 {
		return nil
	}
	if err := s.CheckStore(s.ctx); err != nil { // Another store would be empty too.
		return err
	}
	_, err := s.cfg.Controller.CommitTier(s.ctx, metaplan.TierCommit{Store: img.StoreID(), Emptied: emptied})
	return err
}

// deleteBelow deletes all objects below a directory, and returns whether there were any.
func (s *Service) deleteBelow(topic, dir string) (found bool, err error) {
	names, err := s.list(s.ctx, dir, "")
	if err != nil {
		return false, err
	}
	var keys, subdirs []string
	for _, name := range names {
		if strings.HasSuffix(name, "/") {
			subdirs = append(subdirs, dir+name)
		} else {
			keys = append(keys, dir+name)
		}
	}
	var deeper atomic.Bool
	err = wait.InParallel(len(subdirs), s.settings().Deletions, func(i int) error {
		found, err := s.deleteBelow(topic, subdirs[i])
		deeper.CompareAndSwap(false, found)
		return err
	})
	if err != nil {
		return false, err
	}
	return len(keys) > 0 || deeper.Load(), s.deleteAll(s.ctx, topic, keys)
}
