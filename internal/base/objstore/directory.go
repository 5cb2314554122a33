// SPDX-License-Identifier: Apache-2.0

package objstore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math"
	"path"
	"path/filepath"
	"strings"

	"gregor/internal/base/vfs"
)

// partialSuffix marks a file that is being written. After a crash it is listed like an object, so that it can be deleted.
const partialSuffix = ".partial"

type directory struct {
	fs   vfs.FS
	root string
	// private is set if other users of the machine are kept out of a root that the store creates.
	private bool
}

// Directory returns the store that has each object as a file below root. Directories come and go with their files.
func Directory(fsys vfs.FS, root string) Store {
	return &directory{fs: fsys, root: filepath.Clean(root)}
}

// PrivateDirectory is Directory, but creates a missing root for its owner alone. An existing one is not changed, because
// others may share it.
func PrivateDirectory(fsys vfs.FS, root string) Store {
	return &directory{fs: fsys, root: filepath.Clean(root), private: true}
}

func (d *directory) URL(key string) string { return filepath.Join(d.root, filepath.FromSlash(key)) }

func (d *directory) path(key string) (string, error) {
	if key != "" && !filepath.IsLocal(filepath.FromSlash(key)) {
		return "", fmt.Errorf("%q is not a key below %s", key, d.root)
	}
	return d.URL(key), nil
}

func classify(err error) error {
	switch {
	case errors.Is(err, fs.ErrPermission):
		return fmt.Errorf("%w: %w", ErrDenied, err)
	case vfs.IsNoSpace(err):
		return fmt.Errorf("%w: %w", ErrFull, err)
	}
	return err
}

func (d *directory) Put(ctx context.Context, key string, content io.Reader) error {
	name, err := d.path(key)
	if err != nil {
		return err
	}
	partial := name + partialSuffix
	f, err := d.create(partial)
	if err != nil {
		return classify(err)
	}
	_, err = io.Copy(&fileWriter{ctx: ctx, file: f}, content)
	if err == nil {
		err = f.Sync()
		f.DropCache(0, 0) // Uploads must not push the ends of the logs out of the page cache.
	}
	err = cmp.Or(err, f.Close())
	if err == nil {
		err = d.fs.Rename(partial, name)
	}
	if err != nil {
		_ = d.fs.Remove(partial) // What is left is deleted like an abandoned object.
		return classify(err)
	}
	return classify(d.syncParents(name))
}

// create makes a file and its directories. It tries again if Delete removes one of these meanwhile.
func (d *directory) create(name string) (f vfs.File, err error) {
	if d.private {
		if err := vfs.MkdirPrivate(d.fs, d.root); err != nil {
			return nil, err
		}
	}

	_ = d.fs.Remove(name) // An earlier attempt may have left it.
	for range 5 {
		if err = d.fs.MkdirAll(filepath.Dir(name)); err == nil {
			f, err = d.fs.Create(name)
		}
		if !errors.Is(err, fs.ErrNotExist) {
			break
		}
	}
	return f, err
}

// syncParents makes a name durable, with those of its directories.
func (d *directory) syncParents(name string) error {
	for name != d.root && name != filepath.Dir(name) {
		name = filepath.Dir(name)
		if err := d.fs.SyncDir(name); err != nil {
			return err
		}
	}
	_ = d.fs.SyncDir(filepath.Dir(name)) // If it cannot be opened, the root was made by somebody else.
	return nil
}

// writeBackBytes is after how many bytes writing to the disk is started, so that no sync has much to do.
const writeBackBytes = 4 << 20

type fileWriter struct {
	ctx  context.Context //nolint:containedctx // It is that of the one Put that uses the writer.
	file vfs.File
	size int64
}

func (w *fileWriter) Write(b []byte) (int, error) {
	if err := context.Cause(w.ctx); err != nil {
		return 0, err
	}
	n, err := w.file.WriteAt(b, w.size)
	if (w.size+int64(n))/writeBackBytes > w.size/writeBackBytes {
		w.file.WriteBack()
	}
	w.size += int64(n)
	return n, err
}

func (d *directory) Get(_ context.Context, key string, offset, n int64) (io.ReadCloser, error) {
	name, err := d.path(key)
	if err != nil {
		return nil, err
	}
	f, err := d.fs.Open(name)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("read %s: %w", name, ErrNotFound)
	}
	if err != nil {
		return nil, classify(err)
	}
	if n < 0 {
		n = math.MaxInt64 - offset
	}
	return readCloser{io.NewSectionReader(f, offset, n), f}, nil
}

type readCloser struct {
	io.Reader
	io.Closer
}

func (d *directory) Copy(ctx context.Context, from, to string) error {
	body, err := d.Get(ctx, from, 0, -1)
	if err != nil {
		return err
	}
	defer func() { _ = body.Close() }()
	return d.Put(ctx, to, body)
}

func (d *directory) List(_ context.Context, dir, after string, limit int) ([]Object, error) {
	name, err := d.path(dir)
	if err != nil {
		return nil, err
	}
	files, err := d.fs.List(name)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, classify(err)
	}
	entries := make([]Object, len(files))
	for i, f := range files {
		entries[i].Name = f.Name()
		if f.IsDir() {
			entries[i].Name += "/"
		}
	}
	entries = firstAfter(entries, after, limit)
	for i, o := range entries {
		if info, err := d.fs.Stat(filepath.Join(name, o.Name)); err == nil && !o.IsDir() {
			entries[i].Size = info.Size()
		}
	}
	return entries, nil
}

func (d *directory) Delete(_ context.Context, key string) error {
	name, err := d.path(key)
	if err != nil {
		return err
	}
	if err := d.fs.Remove(name); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return classify(err)
	}
	// The first directory that is not empty refuses to be removed.
	for dir := path.Dir(strings.TrimSuffix(key, "/")); dir != "."; dir = path.Dir(dir) {
		if d.fs.Remove(d.URL(dir)) != nil {
			break
		}
	}
	return nil //nolint:nilerr // The object is gone, and a directory that remains does no harm.
}
