// SPDX-License-Identifier: Apache-2.0

package tier

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/base/objstore"
	"gregor/internal/broker/meta"
	"gregor/internal/broker/replica"
	"gregor/internal/broker/tier/plan"
)

// runStore checks the store after each round, and starts the work that needs it.
func (s *Service) runStore() {
	for {
		select {
		case <-s.ctx.Done():
			return
		case <-s.wakeStore:
		}
		if s.CheckStore(s.ctx) != nil {
			continue
		}
		s.startWorkers()
		s.startEmptying()
		s.startRechecks()
		s.startTimeChecks()
	}
}

func (s *Service) enqueue(due ...*ledPartition) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.queue = slices.DeleteFunc(s.queue, func(l *ledPartition) bool { return l.ctx.Err() != nil })
	for _, l := range due {
		if !l.queued {
			l.queued = true
			s.queue = append(s.queue, l)
		}
	}
}

func (s *Service) startWorkers() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for range min(len(s.queue), s.settings().Uploads-s.workers) {
		if !s.closed {
			s.workers++
			s.running.Go(s.work)
		}
	}
}

// work looks after queued partitions until there are none, or the store fails. One with more to do goes to the end of the queue.
func (s *Service) work() {
	for l := s.nextDue(nil, false); l != nil; {
		more, err := s.upkeep(l)
		s.noteUpkeep(l, err)
		l = s.nextDue(l, more && err == nil)
	}
}

func (s *Service) nextDue(done *ledPartition, again bool) *ledPartition {
	s.mu.Lock()
	defer s.mu.Unlock()
	if again {
		s.queue = append(s.queue, done)
	} else if done != nil {
		done.queued = false
	}
	if len(s.queue) == 0 || s.closed || !s.Usable() {
		s.workers--
		return nil
	}
	l := s.queue[0]
	s.queue[0], s.queue = nil, s.queue[1:]
	return l
}

// noteUpkeep reports a failure, unless it only means that something has changed meanwhile.
func (s *Service) noteUpkeep(l *ledPartition, err error) {
	overtaken := errors.Is(err, kerr.InvalidUpdateVersion) || errors.Is(err, errPointerChanged) || errors.Is(err, plan.ErrGap) ||
		errors.Is(err, errStartMoved)
	if err != nil && (overtaken || !l.leads() || l.ctx.Err() != nil) {
		return
	}
	l.update(func(r *partitionReport) {
		r.hasSettled = r.hasSettled && err == nil
		if r.upkeep.set(err, s.cfg.Now()) {
			s.cfg.Log.Error("uploads and deletions of a partition fail, and are tried again",
				"topic", l.partition.Topic(), "partition", l.id.Index, "error", err)
		}
	})
}

// upkeep does one step of each kind of work on a partition's objects, and returns whether there may be more.
func (s *Service) upkeep(l *ledPartition) (more bool, err error) {
	ctx, release, err := l.takeTurn(l.ctx)
	if err != nil {
		return false, err
	}
	defer release()
	v, err := s.settledView(ctx, l)
	if err != nil {
		return false, err
	}
	if plan.IsFresh(v.pointer) && v.pointer.Start > 0 {
		if err := s.compare(ctx, l, v); err != nil { // Consumers would not find what only a lost pointer knew of.
			return false, err
		}
	}
	uploaded, uploadErr := s.uploadDue(ctx, l, v)
	if errors.Is(uploadErr, plan.ErrMismatch) {
		return false, uploadErr
	}
	// A store that is full needs the deletions most.
	tidied, err := s.tidy(ctx, l)
	if uploadErr != nil {
		return false, uploadErr
	}
	if err != nil {
		return false, err
	}
	if uploaded || tidied {
		return true, nil
	}
	l.update(func(r *partitionReport) {
		r.settled, r.settledPoint = v.pointer, oldestPoint(v.image)
		r.hasSettled = len(l.uploaded.Entries) == 0
	})
	return false, nil
}

// settledView returns a view with its manifest, whose pointer agrees with the settings and the log.
func (s *Service) settledView(ctx context.Context, l *ledPartition) (v *view, err error) {
	err = untilNoConflict(func() error {
		if v, err = s.view(l); err != nil {
			return err
		}
		if next := plan.Follow(v.policy, v.pointer, v.local); next != v.pointer {
			if err := s.commitPointer(ctx, l, v, next); err != nil {
				return err
			}
			return errPointerChanged
		}
		if err := plan.CheckGap(v.pointer, v.local.Start); err != nil {
			return adviseOnGap(l, v, adviseOnMismatch(l, err))
		}
		if v.manifest == nil {
			return s.loadOwnManifest(ctx, l, v)
		}
		return nil
	})
	if err == nil {
		l.measure(v, s.cfg.Now())
	}
	return v, err
}

// loadOwnManifest completes a view. A manifest that cannot be read is given up once the partition has none of its records.
func (s *Service) loadOwnManifest(ctx context.Context, l *ledPartition, v *view) error {
	u := replica.Uploaded{PartitionID: l.id, Pointer: v.pointer}
	m, err := s.reader.manifest(ctx, u)
	if IsDamage(err) {
		err = s.confirmDamage(ctx, u, err)
	}
	if IsDamage(err) {
		later, listErr := s.laterManifests(ctx, l, v.pointer)
		if listErr != nil {
			return listErr
		}
		// A manifest of the next version may never have been committed, and a mere copy can begin anew without an operator.
		if (len(later) > 0 && v.pointer.Mode == meta.ModeTiered) || plan.CheckLater(v.pointer, later) != nil {
			return adviseOnMismatch(l, fmt.Errorf("%w: %s, and the store has a later one", plan.ErrMismatch, err.Error()))
		}
		if v.pointer.Mode == meta.ModeTiered && v.pointer.Start < v.pointer.End {
			return fmt.Errorf("%w. Put it back from a copy of the store, or give up the uploaded records by deleting those below offset %d. %s",
				err, v.pointer.End, deletionCaveat)
		}
		if v.pointer.Start < v.pointer.End { // The copy begins anew.
			return cmp.Or(s.commitPointer(ctx, l, v, plan.Emptied(v.pointer, v.local.Start)), errPointerChanged)
		}
		m, err = &plan.Manifest{Name: v.pointer.Manifest, Forgotten: v.image.LastPoint()}, nil
	}
	if err != nil {
		return err
	}
	l.manifest.Store(m)
	v.manifest = m
	return nil
}

func adviseOnMismatch(l *ledPartition, err error) error {
	return fmt.Errorf("%w. See what the store has with: gregor tier adopt %s --dry-run", err, l.partition.Topic())
}

// adviseOnGap advises a deletion only if there is no other replica, whose log might start earlier than the leader's.
func adviseOnGap(l *ledPartition, v *view, err error) error {
	t := v.image.TopicByID(l.id.Topic)
	if t != nil && t.Partition(l.id.Index) != nil && len(t.Partition(l.id.Index).Replicas) == 1 {
		return fmt.Errorf("%w. If the store lacks the records too, delete those below offset %d", err, v.local.Start)
	}
	return fmt.Errorf("%w. Another replica may still have the records; find it with: gregor tier status %s", err, l.partition.Topic())
}

// comparisonLife is for how long a comparison of the metadata with the store counts.
const comparisonLife = time.Hour

// compare returns an error if the metadata is older than the store. It precedes all commits of manifests, and all deletions.
func (s *Service) compare(ctx context.Context, l *ledPartition, v *view) error {
	if !l.compared.IsZero() && time.Since(l.compared) < comparisonLife {
		return nil
	}
	if err := s.CheckStore(ctx); err != nil {
		return err
	}
	later, err := s.laterManifests(ctx, l, v.pointer)
	if err != nil {
		return err
	}
	mismatch := plan.CheckLater(v.pointer, later)
	if mismatch == nil && len(later) > 0 && plan.IsFresh(v.pointer) {
		first, err := LoadManifest(ctx, s.store, l.dir, later[len(later)-1])
		if err != nil && !IsDamage(err) {
			return withAdvice(err)
		}
		if err == nil {
			mismatch = plan.CheckFirst(v.pointer, first)
		}
	}
	if mismatch != nil {
		if err := s.cfg.Controller.CatchUp(ctx); err != nil { // A deposed leader sees the manifests of its successor.
			return err
		}
		return adviseOnMismatch(l, mismatch)
	}
	l.compared = time.Now()
	return nil
}

func (s *Service) laterManifests(ctx context.Context, l *ledPartition, p meta.Pointer) ([]meta.ObjectName, error) {
	listed, err := s.list(ctx, l.dir.ManifestDir(), plan.After(p.Manifest.Number))
	return plan.Later(p, listed), err
}

func (s *Service) list(ctx context.Context, dir, after string) (names []string, _ error) {
	for o, err := range objstore.All(ctx, s.store, dir, after) {
		if err != nil {
			return nil, withAdvice(err)
		}
		names = append(names, o.Name)
	}
	return names, nil
}

// commitManifest writes the manifest with a change, and commits it. The caller has the turn.
func (s *Service) commitManifest(ctx context.Context, l *ledPartition, change plan.Change) error {
	return untilNoConflict(func() error {
		v, err := s.settledView(ctx, l)
		if err != nil {
			return err
		}
		if err := s.compare(ctx, l, v); err != nil {
			return err
		}
		if v.awaitsPoint(change) {
			return errAwaitsPoint
		}

		c := change
		c.LeaderEpoch, c.Nonce = l.epoch, newNonce()
		c.Point, c.Deleted = v.image.LastPoint(), l.deleted
		c.DropPieces = c.DropPieces || plan.PiecesWrong(v.policy, v.manifest, v.local)
		c.Points = v.image
		if c.Epochs == nil {
			c.Epochs = v.local.Epochs
		}
		m, next, err := v.manifest.Next(v.pointer, c)
		if err != nil {
			return err
		}

		err = s.uploads.do(ctx, func() error { return s.store.Put(ctx, l.dir.Manifest(m.Name), bytes.NewReader(m.Encode())) })
		if err != nil {
			return withAdvice(err)
		}
		// A directory may have been unmounted during the uploads.
		if err := s.CheckStore(ctx); err != nil {
			return err
		}

		l.unswept = true
		if err := s.commitPointer(ctx, l, v, next); err != nil {
			return err
		}
		l.manifest.Store(m)
		l.deleted = nil
		s.reader.manifests.put(l.id, m)
		return nil
	})
}
