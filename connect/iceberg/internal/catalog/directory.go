// SPDX-License-Identifier: Apache-2.0

package catalog

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"strings"
	"sync"
	"sync/atomic"
	"time"
	"unicode"
	"uuid"

	"gregor/connect/iceberg/internal/metadata"
	"gregor/internal/base/objstore"
)

// Directory keeps the table NAMESPACE.TABLE in NAMESPACE/TABLE/ below the root of a store, as Hadoop's catalog does.
// A commit creates metadata/vN.metadata.json for the next N, which only one writer can. That holds as long as the name
// was never deleted, so:
//
//  1. Prune deletes only versions that are older than KeepFiles, the oldest first.
//  2. Commit reads the newest version first, and does not report success if that was longer ago than GiveUpAfter.
//
// The file of a version is created only if it does not exist: with a hard link, If-None-Match, or Google's
// x-goog-if-generation-match. Before its first commit, the catalog creates one file twice, and refuses a store
// that allows that. version-hint.text is written after each commit, and repaired by the next task or
// maintenance.
//
// Directory.mu guards the last known version of each table, and is a leaf.
type Directory struct {
	storage Storage
	now     func() time.Time
	// keepFor and giveUpAfter are KeepFiles and GiveUpAfter, except in the test that shows the need for them.
	keepFor, giveUpAfter time.Duration
	// isConditional is set once the store has refused to create an object twice.
	isConditional atomic.Bool

	mu sync.Mutex
	// known has the version of each table that was last seen, by the table's directory.
	known map[string]version
}

const (
	// KeepFiles is the age below which no file of a table is deleted.
	KeepFiles = 72 * time.Hour
	// GiveUpAfter is the age from which a writer does not rely on what it has read or written.
	GiveUpAfter = 24 * time.Hour
)

// NewDirectory returns the catalog in a storage. It sends no request. now is time.Now except in tests.
func NewDirectory(s Storage, now func() time.Time) *Directory {
	// The monotonic clock may stand still while the machine is suspended.
	wallClock := func() time.Time { return now().Round(0) }
	return &Directory{storage: s, now: wallClock, keepFor: KeepFiles, giveUpAfter: GiveUpAfter, known: map[string]version{}}
}

func directoryOf(parts []string) (dir string, err error) {
	for _, part := range parts {
		isSpecial := func(r rune) bool { return unicode.IsControl(r) || strings.ContainsRune(`/\:?#%`, r) }
		if part == "." || !fs.ValidPath(part) || strings.ContainsFunc(part, isSpecial) {
			return "", fmt.Errorf("%w: %.200q cannot be the name of a directory", metadata.ErrUnsupported, part)
		}
		dir += part + "/"
	}
	return dir, nil
}

// Load implements Catalog.
func (d *Directory) Load(ctx context.Context, name Name) (*Table, error) {
	v, err := d.newest(ctx, name)
	if err != nil {
		return nil, err
	}
	return d.table(v), nil
}

func (d *Directory) table(v version) *Table {
	return &Table{Metadata: v.metadata, MetadataLocation: d.storage.Root + versionKey(v.dir, v.number), Storage: d.storage}
}

// Create implements Catalog.
func (d *Directory) Create(ctx context.Context, name Name, def metadata.Definition) (*Table, error) {
	dir, err := directoryOf(name.parts())
	if err != nil {
		return nil, err
	}

	first := version{dir: dir, number: 1, readAt: d.now(), listedAt: d.now()}
	for o, err := range objstore.All(ctx, d.storage.Store, dir+"metadata/", "") {
		if err != nil {
			return nil, err
		}
		if _, ok := versionNumber(o.Name); ok {
			return nil, fmt.Errorf("%s: %w", name, ErrExists)
		}
		if strings.HasSuffix(o.Name, versionSuffix) {
			return nil, fmt.Errorf("%w: %s has a table of another catalog; configure that catalog, or use another name",
				metadata.ErrUnsupported, d.storage.Root+dir)
		}
	}

	first.metadata = metadata.New(def, uuid.New().String(), strings.TrimSuffix(d.storage.Root+dir, "/"), d.now())
	return d.write(ctx, name, first, ErrExists)
}

// Commit implements Catalog.
func (d *Directory) Commit(ctx context.Context, name Name, c metadata.Change) (*Table, error) {
	v, err := d.newest(ctx, name)
	if err != nil {
		return nil, err
	}
	if codec := v.metadata.Properties["write.metadata.compression-codec"]; codec != "" && !strings.EqualFold(codec, "none") {
		// Other writers would give their versions other names, and neither would see the other's.
		return nil, fmt.Errorf("%w: its property write.metadata.compression-codec is set; remove that", metadata.ErrUnsupported)
	}

	v.metadata, err = c.Apply(v.metadata, d.table(v).MetadataLocation, d.now())
	if err != nil {
		return nil, err
	}
	v.number++
	return d.write(ctx, name, v, metadata.ErrConflict)
}

// write creates a version, and returns ifTaken if another writer was first.
func (d *Directory) write(ctx context.Context, name Name, v version, ifTaken error) (_ *Table, err error) {
	if err := d.checkConditional(ctx, v.dir); err != nil {
		return nil, err
	}
	v.content, err = v.metadata.Encode()
	if err != nil {
		return nil, err
	}

	err = d.storage.Creator.Create(ctx, versionKey(v.dir, v.number), v.content)
	if errors.Is(err, fs.ErrExist) {
		return nil, fmt.Errorf("%s: %w", name, ifTaken)
	}
	if err != nil {
		return nil, err
	}
	if d.now().Sub(v.readAt) > d.giveUpAfter {
		return nil, fmt.Errorf("%s: %w: the commit took so long that its version may have been used before", name, ifTaken)
	}

	d.remember(v)
	_ = d.writeHint(ctx, name, v) // The commit is done, and Publish repairs the hint.
	return d.table(v), nil
}

// checkConditional finds stores that ignore the condition. There, two writers would overwrite each other's commits.
func (d *Directory) checkConditional(ctx context.Context, dir string) error {
	if d.isConditional.Load() {
		return nil
	}

	key := dir + "metadata/conditional-write.check"
	for range 2 {
		err := d.storage.Creator.Create(ctx, key, []byte("This file shows that the store refuses to create a file twice.\n"))
		if errors.Is(err, fs.ErrExist) {
			d.isConditional.Store(true)
			return nil
		}
		if errors.Is(err, objstore.ErrUnsupported) {
			break
		}
		if err != nil {
			return err
		}
	}
	return fmt.Errorf("%w: the store at %s has no conditional writes, which commits need; use a REST catalog or another store",
		metadata.ErrUnsupported, d.storage.Root)
}

func hintKey(dir string) string { return dir + "metadata/version-hint.text" }

// Publish implements Maintained.
func (d *Directory) Publish(ctx context.Context, name Name) error {
	v, err := d.newest(ctx, name)
	if err != nil {
		return err
	}

	hint, err := objstore.ReadAll(ctx, d.storage.Store, hintKey(v.dir), 100)
	if err == nil && bytes.Equal(hint, fmt.Append(nil, v.number)) {
		return nil
	}
	return d.writeHint(ctx, name, v)
}

// writeHint writes again if it may have replaced the hint of a later version.
func (d *Directory) writeHint(ctx context.Context, name Name, v version) error {
	for range 3 {
		if err := d.storage.Store.Put(ctx, hintKey(v.dir), bytes.NewReader(fmt.Append(nil, v.number))); err != nil {
			return err
		}

		newest, err := d.newest(ctx, name)
		if err != nil || newest.number == v.number {
			return err
		}
		v = newest
	}
	return nil
}

// Tables returns the names of the tables in a namespace.
func (d *Directory) Tables(ctx context.Context, namespace []string) (names []string, _ error) {
	dir, err := directoryOf(namespace)
	if err != nil {
		return nil, err
	}

	for o, err := range objstore.All(ctx, d.storage.Store, dir, "") {
		if err != nil {
			return nil, err
		}
		if !o.IsDir() {
			continue
		}

		first, err := d.storage.Store.List(ctx, dir+o.Name+"metadata/", versionPrefix, 1)
		if err != nil {
			return nil, err
		}
		if len(first) > 0 && strings.HasPrefix(first[0].Name, versionPrefix) {
			names = append(names, strings.TrimSuffix(o.Name, "/"))
		}
	}
	return names, nil
}
