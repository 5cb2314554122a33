// SPDX-License-Identifier: Apache-2.0

package tier

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/base/wait"
	"gregor/internal/broker/meta"
	metaplan "gregor/internal/broker/meta/plan"
	"gregor/internal/broker/replica"
	"gregor/internal/broker/storage"
	"gregor/internal/broker/tier/plan"
)

// commitsPerRequest bounds the pointers of one request, which then fits one entry of the metadata log.
const commitsPerRequest = 5000

// commitQueue collects the pointers that are proposed while a request is under way, for the next one.
type commitQueue struct {
	mu      sync.Mutex
	waiting []queuedCommit
	sending bool
}

type queuedCommit struct {
	change metaplan.PointerChange
	result chan error // capacity 1
}

// commit proposes one pointer. After an error it may have been committed all the same, so an error never justifies a deletion.
func (s *Service) commit(ctx context.Context, change metaplan.PointerChange) error {
	q, result := &s.commits, make(chan error, 1)
	q.mu.Lock()
	q.waiting = append(q.waiting, queuedCommit{change, result})
	idle := !q.sending
	q.sending = true
	q.mu.Unlock()
	if idle {
		s.spawn(s.sendQueued)
	}
	select {
	case err := <-result:
		return err
	case <-ctx.Done():
		return ctx.Err()
	case <-s.ctx.Done():
		return kerr.NotLeaderForPartition
	}
}

func (s *Service) sendQueued() {
	q := &s.commits
	for {
		q.mu.Lock()
		taken := q.waiting
		q.waiting = nil
		q.sending = len(taken) > 0
		q.mu.Unlock()
		if len(taken) == 0 {
			return
		}
		changes := make([]metaplan.PointerChange, len(taken))
		for i, c := range taken {
			changes[i] = c.change
		}
		for i, err := range s.commitAll(s.cfg.Now(), changes) {
			taken[i].result <- err
		}
	}
}

// commitAll proposes pointers that were decided on at a time, and returns the outcome of each.
func (s *Service) commitAll(decided time.Time, changes []metaplan.PointerChange) (outcomes []error) {
	s.saveHighWatermarks(changes)

	const attempts = 3
	for part := range slices.Chunk(changes, commitsPerRequest) {
		request := metaplan.TierCommit{Clock: decided.UnixMilli(), Store: s.cfg.Image().StoreID(), Pointers: part}
		results, err := s.cfg.Controller.CommitTier(s.ctx, request)
		for tries := 1; errors.Is(err, kerr.RequestTimedOut) && tries < attempts && s.ctx.Err() == nil; tries++ {
			results, err = s.cfg.Controller.CommitTier(s.ctx, request)
		}
		if err != nil {
			results = slices.Repeat([]error{err}, len(part))
		}
		outcomes = append(outcomes, results...)
	}
	return outcomes
}

// saveHighWatermarks makes those of the partitions durable whose tiering begins. Until the first upload, the leader may have the
// only copy of their oldest records. After a crash it may rejoin the ISR with them only if it knows that they are committed.
func (s *Service) saveHighWatermarks(changes []metaplan.PointerChange) {
	var logs []*storage.Log
	for _, c := range changes {
		p := s.cfg.Table().ByID(c.Topic, c.Index)
		if p == nil || p.Tiered() != nil || c.Pointer.Mode != meta.ModeTiered {
			continue
		}
		if log := p.Log(); log != nil && log.Start() < log.End() {
			_ = log.NoteHighWatermark() // The directory reports its failures itself.
			logs = append(logs, log)
		}
	}

	// The first sync in a directory leaves nothing to write for the others.
	for _, log := range logs {
		_ = log.SyncLogStart()
	}
}

// conflictAttempts is how often a change is decided anew after another one has overtaken it.
const conflictAttempts = 8

// untilNoConflict calls decide again while the pointer, or the newest backup point, changes under it.
func untilNoConflict(decide func() error) (err error) {
	for range conflictAttempts {
		if err = decide(); !errors.Is(err, kerr.InvalidUpdateVersion) && !errors.Is(err, errPointerChanged) {
			break
		}
	}
	return err
}

// RaiseStart implements replica.Remote. It does not use the store.
func (s *Service) RaiseStart(ctx context.Context, p *replica.Partition, offset int64) error {
	if pointer := p.Tiered(); pointer != nil && pointer.Start >= offset {
		return nil
	}
	l, err := s.leading(p)
	if err != nil {
		return err
	}
	err = untilNoConflict(func() error {
		v, err := s.view(l)
		if err != nil || !v.policy.Tiered {
			return err
		}
		next := plan.RaiseStart(plan.Follow(v.policy, v.pointer, v.local), offset, v.manifest, v.local)
		return s.commitPointer(ctx, l, v, next)
	})
	wait.Wake(s.wakeRound)
	if err != nil && !errors.Is(err, kerr.NotLeaderForPartition) {
		return &replica.Error{Kafka: kerr.RequestTimedOut, Cause: err} // Clients try again after it.
	}
	return err
}

// commitPointer commits a pointer that follows that of a view, unless it is the same.
func (s *Service) commitPointer(ctx context.Context, l *ledPartition, v *view, next meta.Pointer) error {
	if next == v.pointer {
		return nil
	}
	return s.commit(ctx, l.change(v, next))
}
