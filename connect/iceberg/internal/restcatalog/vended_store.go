// SPDX-License-Identifier: Apache-2.0

package restcatalog

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"gregor/connect/iceberg/internal/catalog"
	"gregor/internal/base/objstore"
)

func (c *Catalog) storage(name catalog.Name, location string) (catalog.Storage, error) {
	storage, err := c.options.Storage(location, c.access.of(name).config)
	if err == nil && c.options.Vended {
		storage.Store = vendedStore{catalog: c, name: name, location: location, first: storage.Store}
	}
	return storage, err
}

// vendedStore renews a table's credentials before a request needs them. A writer keeps its store while it is idle or merges files,
// and uploads before it loads the table again, so the credentials of the last answer may have expired.
type vendedStore struct {
	catalog  *Catalog
	name     catalog.Name
	location string
	// first only names objects.
	first objstore.Store
}

func (s vendedStore) renewIfDue(ctx context.Context) error {
	a := s.catalog.access.of(s.name)
	if time.Now().Before(a.renewAt) {
		return nil
	}

	_, err := s.catalog.Load(ctx, s.name)
	if remaining := time.Until(a.expires); err != nil && remaining > 0 {
		s.catalog.access.setRenewal(s.name, time.Now().Add(remaining/2))
		return nil
	}
	return err
}

func (s vendedStore) use(ctx context.Context, request func(objstore.Store) error) error {
	if err := s.renewIfDue(ctx); err != nil {
		return fmt.Errorf("renew the table's credentials: %w", err)
	}
	storage, err := s.catalog.options.Storage(s.location, s.catalog.access.of(s.name).config)
	if err != nil {
		return err
	}

	// Stores report expired and revoked credentials in different ways, so the caller's next attempt gets new ones after any failure.
	err = request(storage.Store)
	if err != nil && !errors.Is(err, objstore.ErrNotFound) {
		s.catalog.access.setRenewal(s.name, time.Time{})
	}
	return err
}

func (s vendedStore) Put(ctx context.Context, key string, content io.Reader) error {
	return s.use(ctx, func(store objstore.Store) error { return store.Put(ctx, key, content) })
}

func (s vendedStore) Get(ctx context.Context, key string, offset, n int64) (body io.ReadCloser, err error) {
	err = s.use(ctx, func(store objstore.Store) error {
		body, err = store.Get(ctx, key, offset, n)
		return err
	})
	return body, err
}

func (s vendedStore) Copy(ctx context.Context, from, to string) error {
	return s.use(ctx, func(store objstore.Store) error { return store.Copy(ctx, from, to) })
}

func (s vendedStore) List(ctx context.Context, dir, after string, limit int) (objects []objstore.Object, err error) {
	err = s.use(ctx, func(store objstore.Store) error {
		objects, err = store.List(ctx, dir, after, limit)
		return err
	})
	return objects, err
}

func (s vendedStore) Delete(ctx context.Context, key string) error {
	return s.use(ctx, func(store objstore.Store) error { return store.Delete(ctx, key) })
}

func (s vendedStore) URL(key string) string { return s.first.URL(key) }
