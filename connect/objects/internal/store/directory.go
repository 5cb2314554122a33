// SPDX-License-Identifier: Apache-2.0

package store

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"gregor/connect"
	"gregor/internal/base/vfs"
)

// OpenDirectory returns the store in the local directory topics.dir.
func OpenDirectory(ctx context.Context, c connect.Config, naming Naming) (Store, error) {
	root := filepath.Clean(c.String("topics.dir"))
	files := localFiles{access: connect.AccessFrom(ctx), root: root, names: vfs.OS()}
	return newRenamingStore(files, root, c, naming), files.mkdirAll(ctx, root)
}

// localFiles refuses a directory that exists under a name in another case, which happens where the file system ignores
// case. Otherwise a task would take the files of country=US for those of country=us, and skip records as already written.
type localFiles struct {
	access connect.Access
	root   string
	names  vfs.FS // It is asked how directories are spelled.
}

func (l localFiles) list(ctx context.Context, dir, prefix string, visit func(fileInfo)) error {
	if err := vfs.CheckSpelling(l.names, l.root, dir); err != nil {
		return err
	}

	f, err := os.Open(dir)
	if err != nil {
		return err
	}
	defer f.Close()
	for ctx.Err() == nil {
		entries, err := f.ReadDir(pageNames)
		if errors.Is(err, io.EOF) {
			return vfs.OS().SyncDir(dir) // An earlier task may have died between its rename and its sync.
		} else if err != nil {
			return err
		}
		for _, entry := range entries {
			if !strings.HasPrefix(entry.Name(), prefix) {
				continue
			}
			if info, err := entry.Info(); err == nil {
				visit(fileInfo{entry.Name(), info.ModTime()})
			} else if !errors.Is(err, fs.ErrNotExist) {
				return err
			}
		}
	}
	return ctx.Err()
}

func (l localFiles) read(_ context.Context, name string, to io.Writer) error {
	if err := l.access.CheckRead(name); err != nil {
		return err
	}

	f, err := os.Open(name)
	if err != nil {
		return err
	}
	defer f.Close()

	_, err = io.Copy(to, f)
	return err
}

func (l localFiles) mkdirAll(_ context.Context, dir string) error {
	// This check comes first, because the next one would open a device.
	if err := vfs.CheckSpelling(l.names, l.root, dir); errors.Is(err, vfs.ErrReservedName) {
		return err
	}
	if err := l.access.CheckWrite(dir); err != nil {
		return err
	}
	if err := mkdirDurably(dir); err != nil {
		return err
	}
	return vfs.CheckSpelling(l.names, l.root, dir) // Of two tasks that create both spellings at once, one fails here.
}

func mkdirDurably(dir string) error {
	parent := filepath.Dir(dir)
	if _, err := os.Stat(dir); !errors.Is(err, fs.ErrNotExist) || parent == dir {
		return err
	}
	if err := mkdirDurably(parent); err != nil {
		return err
	}
	if err := os.Mkdir(dir, 0o777); err != nil && !errors.Is(err, fs.ErrExist) {
		return err
	}
	return vfs.OS().SyncDir(parent)
}

func (l localFiles) removeAll(_ context.Context, dir string) error {
	if err := vfs.CheckSpelling(l.names, l.root, dir); err != nil {
		return err
	}
	if err := l.access.CheckWrite(dir); err != nil {
		return err
	}
	return os.RemoveAll(dir)
}

func (localFiles) create(_ context.Context, name string, content *io.SectionReader) error {
	f, err := os.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o666)
	if err != nil {
		return err
	}
	out := vfs.NewPacedWriter(f, 0)
	_, err = io.Copy(out, content)
	return errors.Join(err, out.Sync(), f.Close())
}

func (localFiles) rename(_ context.Context, from, to string) error {
	if err := os.Rename(from, to); err != nil {
		return err
	}
	return vfs.OS().SyncDir(filepath.Dir(to))
}

func (localFiles) Close() error { return nil }
