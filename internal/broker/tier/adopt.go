// SPDX-License-Identifier: Apache-2.0

package tier

import (
	"bytes"
	"context"
	"errors"
	"slices"
	"time"

	"gregor/internal/broker/meta"
	metaplan "gregor/internal/broker/meta/plan"
	"gregor/internal/broker/replica"
	"gregor/internal/broker/storage"
	"gregor/internal/broker/tier/plan"
	"gregor/internal/diagnose/activity"
	"gregor/internal/protocol/batch"
)

var errNothingToAdopt = errors.New("the store has no later manifest to adopt")

// adopt makes the newest manifest in the store the current one, if the metadata is older than the store. It returns nil if it is not.
func (s *Service) adopt(ctx context.Context, l *ledPartition, dryRun bool) (*activity.TierAdopted, error) {
	ctx, release, err := l.takeTurn(ctx)
	if err != nil {
		return nil, err
	}
	defer release()

	l.compared = time.Time{}
	v, err := s.settledView(ctx, l)
	if err == nil {
		err = s.compare(ctx, l, v)
	}
	if !errors.Is(err, plan.ErrMismatch) {
		return nil, err
	}

	m, err := s.newestManifest(ctx, l, v.pointer)
	if err != nil {
		return nil, err
	}
	if m == nil {
		return nil, adviseOnGap(l, v, errNothingToAdopt)
	}

	next := plan.Adopted(v.pointer, m)
	replaces := next.Differs(v.local.Start, v.local.End, v.local.EpochAt)
	if !replaces {
		// A leader epoch that the metadata has lost may have been used again, for other records.
		if replaces, err = s.lastBatchDiffers(ctx, l.dir, v.log, m.Live(next)); err != nil {
			return nil, err
		}
		if replaces {
			next.LastEpoch = meta.ForeignEpoch
		}
	}

	adopted := &activity.TierAdopted{
		Manifest: s.store.URL(l.dir.Manifest(m.Name)), Start: next.Start, End: next.End,
		ReplacesLog: replaces && next.Mode == meta.ModeTiered,
	}
	if dryRun {
		return adopted, nil
	}

	change := l.change(v, next)
	change.Adopt = true
	// The commit ends the leader epoch, and with it ctx.
	if err := s.commit(s.ctx, change); err != nil {
		return nil, err
	}
	s.cfg.Log.Warn("a partition has adopted a manifest that the metadata had lost", "topic", l.partition.Topic(), "partition", l.id.Index,
		"manifest", adopted.Manifest, "start", next.Start, "end", next.End)
	return adopted, nil
}

// newestManifest returns the newest manifest after that of a pointer that can be read, or nil.
func (s *Service) newestManifest(ctx context.Context, l *ledPartition, p meta.Pointer) (*plan.Manifest, error) {
	later, err := s.laterManifests(ctx, l, p)
	if err != nil {
		return nil, err
	}
	var candidates []*plan.Manifest
	for _, name := range slices.Backward(later) {
		if len(candidates) > 0 && name.Number < candidates[0].Name.Number {
			break
		}
		m, err := LoadManifest(ctx, s.store, l.dir, name)
		if err != nil && !IsDamage(err) {
			return nil, withAdvice(err)
		}
		if err == nil {
			candidates = append(candidates, m)
		}
	}
	if len(candidates) == 0 {
		return nil, nil
	}
	return plan.Newest(candidates), nil
}

// lastBatchDiffers compares the last batch of some entries with that of the log, if the log still has it.
func (s *Service) lastBatchDiffers(ctx context.Context, dir plan.Dir, log *storage.Log, entries []plan.Entry) (differs bool, _ error) {
	if len(entries) == 0 || entries[len(entries)-1].Next <= log.Start() {
		return false, nil
	}
	e := entries[len(entries)-1]
	slice, err := log.Read(e.Next-1, log.End(), 1, true)
	if err != nil || slice.N == 0 {
		return false, err
	}
	defer slice.Release()
	var local replica.BatchReader
	local.Reset(slice)
	header, err := local.Next()
	if err != nil {
		return false, err
	}
	err = ReadObject(ctx, s.store, dir, e, e.Next-1, func(v batch.View) error {
		differs = !bytes.Equal(v[:batch.HeaderSize], header[:batch.HeaderSize])
		return nil
	})
	return differs, err
}

// adoptStore makes this broker's store that of the cluster. The controller refuses if the former one has objects.
func (s *Service) adoptStore(ctx context.Context, dryRun bool) error {
	if err := s.CheckStore(ctx); !errors.Is(err, errWrongStore) {
		return err
	}
	img := s.cfg.Image()
	if err := metaplan.CheckStoreUnused(img); err != nil || dryRun {
		return err
	}
	if err := s.claimStore(ctx, img.StoreID()); err != nil {
		return withAdvice(err)
	}
	return s.CheckStore(ctx)
}
