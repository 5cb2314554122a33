// SPDX-License-Identifier: Apache-2.0

package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"

	"gregor/internal/base/objstore"
	tierplan "gregor/internal/broker/tier/plan"
)

// backupStore returns the store that must have all objects of a point that is called complete.
func (s *Service) backupStore() objstore.Store { return s.stores()[0] }

// stores returns those that get the objects of points, under the same keys.
func (s *Service) stores() []objstore.Store {
	if s.cfg.OwnStore == nil {
		return []objstore.Store{s.cfg.Tier.Store()}
	}
	return []objstore.Store{s.cfg.OwnStore, s.cfg.Tier.Store()}
}

// pointStore returns the store from which points and their objects are read.
func (s *Service) pointStore() objstore.Store {
	if s.cfg.OwnStore == nil {
		return s.cfg.Tier.Store()
	}
	return storePair{s.cfg.OwnStore, s.cfg.Tier.Store()}
}

// checkStores also refuses two names for one store, in which running uploads would be deleted as copies that no point needs.
func (s *Service) checkStores(ctx context.Context) error {
	if err := s.cfg.Tier.CheckStore(ctx); err != nil || s.cfg.OwnStore == nil {
		return err
	}

	img := s.cfg.Image()
	key := tierplan.StoreKey(img.ClusterID(), img.StoreID())
	_, err := objstore.ReadAll(ctx, s.cfg.OwnStore, key, 1<<10)
	switch {
	case errors.Is(err, objstore.ErrNotFound):
		return nil
	case err != nil:
		return fmt.Errorf("the store of gregor.backup.url cannot be used: %w", err)
	}
	return fmt.Errorf("gregor.backup.url and gregor.tier.url name the same store. If one is a copy of the other, delete %s",
		s.cfg.OwnStore.URL(key))
}

// storePair is the backup store, completed by the store of the uploads. That has the points from before gregor.backup.url was
// set, and serves while the backup store is lost.
type storePair struct {
	objstore.Store
	uploads objstore.Store
}

func (p storePair) Get(ctx context.Context, key string, offset, n int64) (io.ReadCloser, error) {
	body, err := p.Store.Get(ctx, key, offset, n)
	if err == nil {
		return body, nil
	}

	body, secondErr := p.uploads.Get(ctx, key, offset, n)
	if (secondErr != nil && !errors.Is(err, objstore.ErrNotFound)) || errors.Is(secondErr, objstore.ErrNotFound) ||
		errors.Is(secondErr, objstore.ErrNoBucket) {
		return nil, err
	}
	return body, secondErr // An object counts as missing only if both stores say so.
}

func (p storePair) List(ctx context.Context, dir, after string, limit int) ([]objstore.Object, error) {
	entries, err := p.Store.List(ctx, dir, after, limit)
	if err != nil {
		return nil, err
	}

	more, _ := p.uploads.List(ctx, dir, after, limit) // The backup store must be of use without the other.
	entries = append(entries, more...)
	slices.SortStableFunc(entries, func(a, b objstore.Object) int { return cmp.Compare(a.Name, b.Name) })
	entries = slices.CompactFunc(entries, func(a, b objstore.Object) bool { return a.Name == b.Name })
	return entries[:min(len(entries), limit)], nil
}

func (p storePair) Delete(ctx context.Context, key string) error {
	if err := p.uploads.Delete(ctx, key); err != nil {
		return err
	}
	return p.Store.Delete(ctx, key)
}
