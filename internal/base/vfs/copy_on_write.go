// SPDX-License-Identifier: Apache-2.0

package vfs

import (
	"bytes"
	"errors"
	"io"
	"io/fs"
	"path/filepath"
	"strings"
	"sync/atomic"
)

// This file keeps a file with a second hard link from being changed.
//
// The problem. After a takeover, a log's segments are hard links to Kafka's files, which must stay as
// they are. Most segments never change again, but a follower may truncate any of them, and an index may
// be rebuilt. A check at each place that writes could be forgotten at the next one.
//
// So the file system does it. A file with several links is opened read-only, even by OpenRW. The first
// call that would change it makes a copy, syncs the copy, and renames it over the link. All handles of
// the file then use the copy.
//
// For example, a follower truncates a linked segment of 900 MB at 100 MB. The first 100 MB are copied,
// and Kafka's name keeps the whole file. A power cut before the rename leaves the link as it was.

// copySuffix ends like the other temporary files that a log removes when it is opened.
const copySuffix = ".copy.rebuilt"

// CopyOnWrite returns an FS through which a file with another hard link is never changed.
func CopyOnWrite(fsys FS) FS {
	return &copyingFS{FS: fsys, naming: make(turn, 1), shared: map[string]*sharedFile{}}
}

// turn is a lock that may be held during a call of the file system, also in a synctest bubble.
type turn chan struct{}

func (t turn) take() (release func()) {
	t <- struct{}{}
	return func() { <-t }
}

type copyingFS struct {
	FS
	// naming guards shared, and the path and the users of each sharedFile. It is taken after sharedFile.copying.
	naming turn
	// shared has the open files that have not been copied, by their present path.
	shared map[string]*sharedFile
}

// sharedFile is a file that had another link when it was opened.
type sharedFile struct {
	fs       *copyingFS
	original File // It stays open after the copy, because a reader may still use its descriptor.
	own      atomic.Pointer[File]
	copying  turn
	path     string // It is "" once the name was removed or replaced.
	users    int
}

func (c *copyingFS) OpenRW(name string) (File, error) {
	defer c.naming.take()()
	path := filepath.Clean(name)
	f := c.shared[path]
	if f == nil {
		info, err := c.Stat(name)
		if err != nil {
			return nil, err
		}
		if !IsLinked(info) {
			return c.FS.OpenRW(name)
		}

		original, err := c.Open(name)
		if err != nil {
			return nil, err
		}
		f = &sharedFile{fs: c, original: original, copying: make(turn, 1), path: path}
		c.shared[path] = f
	}
	f.users++
	return &sharedHandle{sharedFile: f, name: name}, nil
}

func (c *copyingFS) Rename(oldName, newName string) error {
	defer c.naming.take()()
	if err := c.FS.Rename(oldName, newName); err != nil {
		return err
	}

	moved := c.detach(oldName)
	c.detach(newName)
	for rest, f := range moved {
		f.path = filepath.Clean(newName) + rest
		c.shared[f.path] = f
	}
	return nil
}

// Remove does not hold the lock while the system frees the blocks of a large file.
func (c *copyingFS) Remove(name string) error {
	c.forget(name)
	return c.FS.Remove(name)
}

func (c *copyingFS) RemoveAll(name string) error {
	c.forget(name)
	return c.FS.RemoveAll(name)
}

func (c *copyingFS) forget(name string) {
	defer c.naming.take()()
	c.detach(name)
}

// detach takes the files at or below a name out of shared, and returns them by the rest of their paths.
func (c *copyingFS) detach(name string) map[string]*sharedFile {
	name = filepath.Clean(name)
	detached := map[string]*sharedFile{}
	for path, f := range c.shared {
		if rest, found := strings.CutPrefix(path, name); found && (rest == "" || rest[0] == filepath.Separator) {
			detached[rest], f.path = f, ""
			delete(c.shared, path)
		}
	}
	return detached
}

func (f *sharedFile) isCopied() bool { return f.own.Load() != nil }

func (f *sharedFile) current() File {
	if own := f.own.Load(); own != nil {
		return *own
	}
	return f.original
}

func (f *sharedFile) currentPath() string {
	defer f.fs.naming.take()()
	return f.path
}

// unshare replaces the link by a copy of at most limit bytes, unless that has happened before.
func (f *sharedFile) unshare(limit int64) error {
	if f.isCopied() {
		return nil
	}
	defer f.copying.take()()
	if f.isCopied() {
		return nil
	}

	path, below := f.currentPath(), f.fs.FS
	if path == "" {
		return pathError("copy", f.original.Name(), fs.ErrNotExist)
	}
	_ = below.Remove(path + copySuffix) // Create reports a leftover that cannot be removed.
	own, err := below.Create(path + copySuffix)
	if err != nil {
		return err
	}

	_, err = io.CopyBuffer(io.NewOffsetWriter(own, 0), io.NewSectionReader(f.original, 0, limit), make([]byte, 256<<10))
	if err == nil {
		err = own.Sync()
	}
	if err == nil {
		err = f.replaceLink(path, own)
	}
	if !f.isCopied() {
		_ = own.Close()
		_ = below.Remove(path + copySuffix)
	}
	return err
}

// replaceLink makes the new name durable before anybody can write to the copy. A later sync of the file does not cover its name.
func (f *sharedFile) replaceLink(path string, own File) error {
	defer f.fs.naming.take()()
	if f.path != path {
		return pathError("copy", path, fs.ErrNotExist)
	}
	if err := f.fs.FS.Rename(path+copySuffix, path); err != nil {
		return err
	}

	err := f.fs.SyncDir(filepath.Dir(path))
	f.own.Store(&own)
	delete(f.fs.shared, path)
	return err
}

// sharedHandle is one use of a sharedFile.
type sharedHandle struct {
	*sharedFile
	name   string
	closed atomic.Bool
}

const wholeFile = 1<<63 - 1

// WriteAt copies nothing if the file has these bytes already, as when recovery writes an index again.
func (h *sharedHandle) WriteAt(b []byte, off int64) (int, error) {
	if !h.isCopied() {
		stored := make([]byte, len(b))
		if n, _ := h.original.ReadAt(stored, off); bytes.Equal(stored[:n], b) {
			return n, nil
		}
	}
	if err := h.unshare(wholeFile); err != nil {
		return 0, err
	}
	return h.current().WriteAt(b, off)
}

func (h *sharedHandle) Truncate(size int64) error {
	if old, err := h.Size(); err == nil && old == size && !h.isCopied() {
		return nil
	}
	if err := h.unshare(size); err != nil {
		return err
	}
	return h.current().Truncate(size)
}

func (h *sharedHandle) OpenDirect() (DirectFile, error) {
	if err := h.unshare(wholeFile); err != nil {
		return nil, err
	}
	return h.current().OpenDirect()
}

func (h *sharedHandle) Preallocate(off, n int64) error {
	if !h.isCopied() {
		return nil
	}
	return h.current().Preallocate(off, n)
}

func (h *sharedHandle) Close() error {
	if h.closed.Swap(true) {
		return pathError("close", h.name, fs.ErrClosed)
	}
	if !h.leave() {
		return nil
	}
	if h.isCopied() {
		return errors.Join(h.current().Close(), h.original.Close())
	}
	return h.original.Close()
}

// leave tells whether the caller was the last user.
func (f *sharedFile) leave() bool {
	defer f.fs.naming.take()()
	f.users--
	if f.users == 0 && f.fs.shared[f.path] == f {
		delete(f.fs.shared, f.path)
	}
	return f.users == 0
}

func (h *sharedHandle) Name() string                            { return h.name }
func (h *sharedHandle) ReadAt(b []byte, off int64) (int, error) { return h.current().ReadAt(b, off) }
func (h *sharedHandle) Size() (int64, error)                    { return h.current().Size() }
func (h *sharedHandle) Sync() error                             { return h.current().Sync() }
func (h *sharedHandle) Datasync() error                         { return h.current().Datasync() }
func (h *sharedHandle) DropCache(off, n int64)                  { h.current().DropCache(off, n) }
func (h *sharedHandle) Absent(off, n int64) int64               { return h.current().Absent(off, n) }
func (h *sharedHandle) Load(off, n int64)                       { h.current().Load(off, n) }
func (h *sharedHandle) ReadAhead(on bool)                       { h.current().ReadAhead(on) }
func (h *sharedHandle) WriteBack()                              { h.current().WriteBack() }
func (h *sharedHandle) WriteRange(off, n int64) error           { return h.current().WriteRange(off, n) }
func (h *sharedHandle) SysFd() (uintptr, bool)                  { return h.current().SysFd() }
