// SPDX-License-Identifier: Apache-2.0

package store

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path"
	"slices"

	"github.com/cespare/xxhash/v2"

	"gregor/connect"
)

// fileSystem is a target with directories and an atomic rename.
type fileSystem interface {
	// list visits the entries whose names begin with prefix, in any order, and maybe more than once.
	list(ctx context.Context, dir, prefix string, visit func(fileInfo)) error
	read(ctx context.Context, name string, to io.Writer) error
	mkdirAll(ctx context.Context, dir string) error
	removeAll(ctx context.Context, dir string) error
	// create fails if the directory does not exist.
	create(ctx context.Context, name string, content *io.SectionReader) error
	rename(ctx context.Context, from, to string) error
	Close() error
}

// seekingFileSystem can begin a listing at any name.
type seekingFileSystem interface {
	// listAfter visits the names with prefix that sort behind after, in order, until visit returns false.
	// It returns errors.ErrUnsupported if the server cannot do that.
	listAfter(ctx context.Context, dir, prefix, after string, visit func(fileInfo) bool) error
}

// renamingStore writes to a staging directory and renames. A partition's new owner deletes the staging directories
// of earlier ones, which removes their leftovers and makes their next write fail.
type renamingStore struct {
	fileSystem
	root, connector string
	naming          Naming
	staging         map[connect.TopicPartition]string
}

func newRenamingStore(files fileSystem, root string, c connect.Config, naming Naming) Store {
	naming.withLast = true
	return &renamingStore{
		fileSystem: files, root: root, connector: c.String("name"), naming: naming, staging: map[connect.TopicPartition]string{},
	}
}

func (s *renamingStore) Claim(ctx context.Context, p connect.TopicPartition) error {
	// Query engines skip names that begin with an underscore.
	dir := path.Join(s.root, "_tmp", fmt.Sprintf("%016x/%s/%d", xxhash.Sum64String(s.connector), p.Topic, p.Partition))
	if err := s.removeAll(ctx, dir); err != nil {
		return err
	}
	s.staging[p] = path.Join(dir, rand.Text())
	return s.mkdirAll(ctx, s.staging[p])
}

func (s *renamingStore) List(ctx context.Context, p connect.TopicPartition, dir string, offset int64) (Listing, error) {
	listing, err := s.search(ctx, p, dir, offset)
	if errors.Is(err, errors.ErrUnsupported) {
		near := newSelection(offset)
		err = s.list(ctx, path.Join(s.root, dir), s.naming.prefix(p), func(f fileInfo) {
			near.add(s.naming.parse(p, dir, []fileInfo{f})...)
		})
		listing = near.listing()
	}
	if errors.Is(err, fs.ErrNotExist) {
		return newSelection(offset).listing(), nil
	}
	return listing, err
}

func (s *renamingStore) search(ctx context.Context, p connect.TopicPartition, dir string, offset int64) (Listing, error) {
	files, ok := s.fileSystem.(seekingFileSystem)
	if !ok {
		return Listing{}, errors.ErrUnsupported
	}
	prefix := s.naming.prefix(p)
	scan := func(after string, visit func(fileInfo) bool) error {
		return files.listAfter(ctx, path.Join(s.root, dir), prefix, max(after, prefix), visit)
	}
	return search{naming: s.naming, partition: p, dir: dir, scan: scan}.around(offset)
}

func (s *renamingStore) LastOffset(_ context.Context, o Object) (int64, error) { return o.Last, nil }

func (s *renamingStore) Get(ctx context.Context, o Object, to io.Writer) error {
	return s.read(ctx, path.Join(s.root, o.Dir, s.naming.name(o)), to)
}

func (s *renamingStore) Put(ctx context.Context, o Object, content *io.SectionReader) error {
	staged, dir := path.Join(s.staging[o.TopicPartition], "object.tmp"), path.Join(s.root, o.Dir)
	if err := s.create(ctx, staged, content); errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("another task has taken over the partition: %w", err)
	} else if err != nil {
		return err
	}
	if err := s.mkdirAll(ctx, dir); err != nil {
		return err
	}
	return s.rename(ctx, staged, path.Join(dir, s.naming.name(o)))
}

func (s *renamingStore) Mark(ctx context.Context, dir, name string) error {
	return s.mkdirAll(ctx, path.Join(s.root, dir, name))
}

func (s *renamingStore) Marks(ctx context.Context, dir string) ([]string, error) {
	var names []string
	err := s.list(ctx, path.Join(s.root, dir), "", func(f fileInfo) { names = append(names, f.name) })
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	slices.Sort(names)
	return slices.Compact(names), err
}
