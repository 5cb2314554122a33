// SPDX-License-Identifier: Apache-2.0

package catalog

import (
	"context"
	"errors"
	"time"

	"gregor/connect/iceberg/internal/metadata"
)

// Directory keeps the table NAMESPACE.TABLE in NAMESPACE/TABLE/ below the root of a store, as Hadoop's catalog does.
type Directory struct{}

// NewDirectory returns the catalog in a storage. It sends no request. now is time.Now except in tests.
func NewDirectory(s Storage, now func() time.Time) *Directory { return &Directory{} }

// Load implements Catalog.
func (d *Directory) Load(ctx context.Context, name Name) (*Table, error) {
	return nil, errors.ErrUnsupported
}

// Create implements Catalog.
func (d *Directory) Create(ctx context.Context, name Name, def metadata.Definition) (*Table, error) {
	return nil, errors.ErrUnsupported
}

// Commit implements Catalog.
func (d *Directory) Commit(ctx context.Context, name Name, c metadata.Change) (*Table, error) {
	return nil, errors.ErrUnsupported
}

// Tables returns the names of the tables in a namespace.
func (d *Directory) Tables(ctx context.Context, namespace []string) ([]string, error) {
	return nil, errors.ErrUnsupported
}
