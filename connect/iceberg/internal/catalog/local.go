// SPDX-License-Identifier: Apache-2.0

package catalog

import (
	"bytes"
	"context"
	"errors"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strings"
	"time"

	"gregor/internal/base/objstore"
	"gregor/internal/base/vfs"
)

// InDirectory returns the storage in a directory of this machine. allow is asked before each file is read, written or
// listed, and may be nil.
func InDirectory(root string, allow func(path string) error) (Storage, error) {
	root, err := filepath.Abs(root)
	if err != nil {
		return Storage{}, err
	}
	if allow == nil {
		allow = func(string) error { return nil }
	}

	l := local{files: objstore.Directory(vfs.OS(), root), allow: spelledAsOnDisk(vfs.OS(), root, allow)}
	uri := "file://" + strings.TrimSuffix(path.Join("/", filepath.ToSlash(root)), "/") + "/"
	return Storage{Store: l, Root: uri, Creator: l}, nil
}

// spelledAsOnDisk adds a check to allow. Where case is ignored, the table Orders would otherwise be the table orders, and
// would overwrite its rows.
func spelledAsOnDisk(fsys vfs.FS, root string, allow func(path string) error) func(path string) error {
	return func(file string) error {
		misspelled := vfs.CheckSpelling(fsys, root, filepath.Dir(file))
		if errors.Is(misspelled, vfs.ErrReservedName) {
			return misspelled // allow would open the device.
		}
		if err := allow(file); err != nil {
			return err
		}
		return misspelled
	}
}

type local struct {
	files objstore.Store
	allow func(path string) error
}

func (l local) URL(key string) string { return l.files.URL(key) }

func (l local) Put(ctx context.Context, key string, content io.Reader) error {
	if err := l.allow(l.URL(key)); err != nil {
		return err
	}

	// Hadoop keeps a checksum beside each file that it writes, and could not read the new content with it.
	if err := os.Remove(l.URL(path.Join(path.Dir(key), "."+path.Base(key)+".crc"))); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return l.files.Put(ctx, key, content)
}

func (l local) Get(ctx context.Context, key string, offset, n int64) (io.ReadCloser, error) {
	if err := l.allow(l.URL(key)); err != nil {
		return nil, err
	}
	return l.files.Get(ctx, key, offset, n)
}

func (l local) Copy(context.Context, string, string) error { return objstore.ErrUnsupported }

func (l local) List(ctx context.Context, dir, after string, limit int) ([]objstore.Object, error) {
	if err := l.allow(l.URL(dir)); err != nil {
		return nil, err
	}
	return l.files.List(ctx, dir, after, limit)
}

func (l local) Delete(ctx context.Context, key string) error {
	if err := l.allow(l.URL(key)); err != nil {
		return err
	}
	return l.files.Delete(ctx, key)
}

// Create links a complete file to its name, which fails if the name exists. A rename would replace it.
func (l local) Create(ctx context.Context, key string, content []byte) error {
	if err := l.allow(l.URL(key)); err != nil {
		return err
	}

	temporary := path.Join(path.Dir(key), FileName(NoTable, time.Now(), ".tmp"))
	if err := l.Put(ctx, temporary, bytes.NewReader(content)); err != nil {
		return err
	}
	err := os.Link(l.URL(temporary), l.URL(key))
	_ = os.Remove(l.URL(temporary)) // Upkeep removes what is left.
	if errors.Is(err, errors.ErrUnsupported) {
		return errors.Join(objstore.ErrUnsupported, err)
	}
	if err != nil {
		return err
	}
	return vfs.OS().SyncDir(filepath.Dir(l.URL(key)))
}
