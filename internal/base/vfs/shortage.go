// SPDX-License-Identifier: Apache-2.0

package vfs

import (
	"errors"
	"io/fs"
	"syscall"
)

// IsShortage returns whether err means that the process or the system is out of descriptors or
// memory. That says nothing about the disk, and the call can be repeated. A sync that fails for
// lack of memory is no shortage, because it must never be repeated.
func IsShortage(err error) bool {
	if errors.Is(err, syscall.EMFILE) || errors.Is(err, syscall.ENFILE) {
		return true
	}
	return errors.Is(err, syscall.ENOMEM) && !isSync(err)
}

// Retrying returns an FS that repeats calls after a shortage, so that its users need not undo an
// operation that has failed half way. After each failure it calls again, which may free resources
// and wait, and returns false to give up. attempts counts the failures of this call from 1.
func Retrying(fsys FS, again func(err error, attempts int) bool) FS {
	return &retryingFS{fsys, again}
}

type retryPolicy func(err error, attempts int) bool

func (again retryPolicy) do(call func() error) error {
	for attempts := 1; ; attempts++ {
		err := call()
		if err == nil || !IsShortage(err) || !again(err, attempts) {
			return err
		}
	}
}

func retried[T any](again retryPolicy, call func() (T, error)) (result T, err error) {
	err = again.do(func() error {
		result, err = call()
		return err
	})
	return result, err
}

type retryingFS struct {
	FS
	again retryPolicy
}

// unwrapped returns the FS below a retrying, a timed or a copying one, and any other as it is.
func unwrapped(fsys FS) FS {
	if r, ok := fsys.(*retryingFS); ok {
		fsys = r.FS
	}
	if t, ok := fsys.(*timedFS); ok {
		fsys = t.FS
	}
	if c, ok := fsys.(*copyingFS); ok {
		fsys = c.FS
	}
	return fsys
}

func (r *retryingFS) open(open func(string) (File, error), name string) (File, error) {
	f, err := retried(r.again, func() (File, error) { return open(name) })
	if err != nil {
		return nil, err
	}
	return &retryingFile{f, r.again}, nil
}

func (r *retryingFS) Create(name string) (File, error) { return r.open(r.FS.Create, name) }
func (r *retryingFS) OpenRW(name string) (File, error) { return r.open(r.FS.OpenRW, name) }
func (r *retryingFS) Open(name string) (File, error)   { return r.open(r.FS.Open, name) }

func (r *retryingFS) Remove(name string) error {
	return r.again.do(func() error { return r.FS.Remove(name) })
}

func (r *retryingFS) RemoveAll(name string) error {
	return r.again.do(func() error { return r.FS.RemoveAll(name) })
}

func (r *retryingFS) Rename(oldName, newName string) error {
	return r.again.do(func() error { return r.FS.Rename(oldName, newName) })
}

func (r *retryingFS) MkdirAll(name string) error {
	return r.again.do(func() error { return r.FS.MkdirAll(name) })
}

// SyncDir is repeated only if the directory could not be opened; see IsShortage.
func (r *retryingFS) SyncDir(dir string) error {
	return r.again.do(func() error { return r.FS.SyncDir(dir) })
}

func (r *retryingFS) List(dir string) ([]fs.DirEntry, error) {
	return retried(r.again, func() ([]fs.DirEntry, error) { return r.FS.List(dir) })
}

func (r *retryingFS) Stat(name string) (fs.FileInfo, error) {
	return retried(r.again, func() (fs.FileInfo, error) { return r.FS.Stat(name) })
}

type retryingFile struct {
	File
	again retryPolicy
}

func (f *retryingFile) ReadAt(b []byte, off int64) (int, error) {
	return retried(f.again, func() (int, error) { return f.File.ReadAt(b, off) })
}

func (f *retryingFile) WriteAt(b []byte, off int64) (int, error) {
	return retried(f.again, func() (int, error) { return f.File.WriteAt(b, off) })
}

func (f *retryingFile) Size() (int64, error) { return retried(f.again, f.File.Size) }

func (f *retryingFile) Truncate(size int64) error {
	return f.again.do(func() error { return f.File.Truncate(size) })
}

func (f *retryingFile) Preallocate(off, n int64) error {
	return f.again.do(func() error { return f.File.Preallocate(off, n) })
}
