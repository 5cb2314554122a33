// SPDX-License-Identifier: Apache-2.0

// Package catalog is the interface of what knows each table's current version, with the catalog that needs only a store.
package catalog

import (
	"context"
	"errors"
	"slices"
	"strings"

	"gregor/connect/iceberg/internal/metadata"
)

// Catalog loads and changes tables. Its methods are safe for concurrent use.
type Catalog interface {
	// Load returns the newest version of a table, never a cached one, or ErrNoTable.
	Load(ctx context.Context, name Name) (*Table, error)
	// Create makes a table of format version 2, and its namespace if that is missing. It returns ErrExists if there is one.
	Create(ctx context.Context, name Name, d metadata.Definition) (*Table, error)
	// Commit applies a change atomically and returns the result, or metadata.ErrConflict if a requirement fails.
	// After any error the change may have been applied, or may be applied later. The caller finds out and tries again.
	Commit(ctx context.Context, name Name, c metadata.Change) (*Table, error)
}

// Maintained is a Catalog that has no server, so that the table's writer must look after its files.
type Maintained interface {
	// Publish makes the newest version known to readers that do not list files. Commit does that unless it is interrupted.
	Publish(ctx context.Context, name Name) error
	// Prune deletes the metadata files that no reader and no paused writer can need.
	Prune(ctx context.Context, name Name) error
}

// Errors of a Catalog wrap these.
var (
	ErrNoTable = errors.New("the table does not exist")
	ErrExists  = errors.New("the table exists already")
)

// Name identifies a table in a catalog.
type Name struct {
	Namespace []string
	Table     string
}

func (n Name) String() string { return strings.Join(n.parts(), ".") }

func (n Name) parts() []string { return append(slices.Clone(n.Namespace), n.Table) }

// Table is one version of a table, and the way to its files.
type Table struct {
	Metadata *metadata.Metadata
	// MetadataLocation is the URI of the file that has Metadata.
	MetadataLocation string
	// Storage holds Metadata.Location. That of the latest answer is used, so a catalog can renew credentials.
	Storage Storage
}
