// SPDX-License-Identifier: Apache-2.0

package vfs

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"sync"
	"syscall"
)

// OS returns the operating system's file system.
func OS() FS { return &osFS{} }

// IsNoSpace returns whether err means that a disk or a quota is full, and that the call can
// be repeated when there is free space. A failed sync must never be repeated: the next one
// would succeed without the data being durable.
func IsNoSpace(err error) bool {
	return !isSync(err) && (errors.Is(err, syscall.ENOSPC) || isSystemNoSpace(err))
}

func isSync(err error) bool {
	var path *fs.PathError
	if !errors.As(err, &path) {
		return false
	}
	switch path.Op {
	case "sync", "fdatasync", "syncfs", "syncdir", opWriteBack: // operations of os.File, osFile and Faulty
		return true
	}
	return false
}

type osFS struct {
	mu sync.Mutex // leaf; guards roots
	// roots has the directories in which a Lock is held, by cleaned name.
	roots map[string]*root
}

// root is a directory in which a Lock is held. Both files stay open until then: Linux
// reports a failed write-back to descriptors that were open when it failed, and to later
// ones only if it was not reported before.
type root struct {
	dir  *os.File
	lock *os.File // a regular file, whose sync flushes the device
	// syncsWhole: one syncfs makes everything below dir durable.
	syncsWhole bool
	isOverlay  bool
}

func (f *osFS) rootOf(dir string) *root {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.roots[filepath.Clean(dir)]
}

func (*osFS) Create(name string) (File, error) {
	return wrap(openFile(name, os.O_RDWR|os.O_CREATE|os.O_EXCL, 0o644))
}
func (*osFS) OpenRW(name string) (File, error) { return wrap(openFile(name, os.O_RDWR, 0)) }
func (*osFS) Open(name string) (File, error)   { return wrap(openFile(name, os.O_RDONLY, 0)) }

func (*osFS) Remove(name string) error             { return os.Remove(name) }
func (*osFS) RemoveAll(name string) error          { return os.RemoveAll(name) }
func (*osFS) Rename(oldName, newName string) error { return rename(oldName, newName) }
func (*osFS) Link(oldName, newName string) error   { return link(oldName, newName) }

// MkdirAll first tries the usual case, in which only the last directory is missing.
func (*osFS) MkdirAll(name string) error {
	if os.Mkdir(name, 0o755) == nil {
		return nil
	}
	return os.MkdirAll(name, 0o755)
}

func (*osFS) restrictToOwner(dir string) error { return os.Chmod(dir, 0o700) }

// RestrictToOwner makes a directory unreadable for other users of the machine. It does nothing where
// a file system is not the system's, and on Windows.
func RestrictToOwner(fs FS, dir string) error {
	if f, ok := unwrapped(fs).(interface{ restrictToOwner(dir string) error }); ok {
		return f.restrictToOwner(dir)
	}
	return nil
}

func (*osFS) mkdirPrivate(dir string) error { return os.Mkdir(dir, 0o700) }

// MkdirPrivate is MkdirAll for a directory that only its owner may enter. One that exists stays as it is, and its parents
// are ordinary directories.
func MkdirPrivate(fsys FS, dir string) error {
	system, ok := unwrapped(fsys).(interface{ mkdirPrivate(dir string) error })
	if !ok {
		return fsys.MkdirAll(dir)
	}

	if err := fsys.MkdirAll(filepath.Dir(dir)); err != nil {
		return err
	}
	if err := system.mkdirPrivate(dir); !errors.Is(err, fs.ErrExist) {
		return err
	}
	return nil
}

func (*osFS) List(dir string) ([]fs.DirEntry, error) { return os.ReadDir(dir) }
func (*osFS) Stat(name string) (fs.FileInfo, error)  { return os.Stat(name) }
func (*osFS) SyncDir(dir string) error               { return syncDir(dir) }
func (*osFS) Usage(dir string) (Usage, error)        { return usage(dir) }
func (*osFS) CacheID(dir string) string              { return cacheID(dir) }

func (f *osFS) SyncFS(dir string) error {
	r := f.rootOf(dir)
	if r == nil || !r.syncsWhole {
		return &fs.PathError{Op: "syncfs", Path: dir, Err: ErrUnsupported}
	}
	return r.sync()
}

// WriteBack uses syncfs on overlayfs, where sync_file_range does nothing. Otherwise the sync of each file would allocate its
// blocks and commit the journal of the file system below.
func (f *osFS) WriteBack(dir string) {
	if r := f.rootOf(dir); r != nil && r.isOverlay {
		_ = r.sync()
	}
}

func (f *osFS) Lock(name string) (io.Closer, error) {
	l, err := lock(name)
	if err != nil {
		return nil, err
	}
	dir := filepath.Dir(name)
	d, err := os.Open(dir) // before the first write, whose write-back may fail
	if err != nil {
		return nil, errors.Join(err, unlock(l))
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.roots == nil {
		f.roots = map[string]*root{}
	}
	r := &root{dir: d, lock: l, syncsWhole: syncsWhole(d), isOverlay: isOverlay(d)}
	f.roots[dir] = r
	return &rootLock{f, r}, nil
}

func wrap(f *os.File, err error) (File, error) {
	if err != nil {
		return nil, err // an untyped nil File
	}
	return &osFile{f, newSyncs()}, nil
}

// osFile adds to os.File the methods of File that it does not have.
type osFile struct {
	*os.File
	syncs *syncs
}

func (f *osFile) Size() (int64, error) {
	fi, err := f.Stat()
	if err != nil {
		return 0, err
	}
	return fi.Size(), nil
}

func (f *osFile) Sync() error { return f.syncs.do(f.File.Sync) }

func (f *osFile) Datasync() error {
	return f.syncs.do(func() error { return f.control("fdatasync", datasync) })
}

func (f *osFile) Preallocate(off, n int64) error {
	if n <= 0 {
		return nil
	}
	return f.control("preallocate", func(fd uintptr) error { return preallocate(fd, off, n) })
}

func (f *osFile) DropCache(off, n int64) {
	_ = f.control("fadvise", func(fd uintptr) error { dropCache(fd, off, n); return nil })
}

func (f *osFile) Absent(off, n int64) (absent int64) {
	_ = f.control("cachestat", func(fd uintptr) error { absent = absentOf(fd, off, n); return nil })
	return absent
}

func (f *osFile) Load(off, n int64) {
	_ = f.control("fadvise", func(fd uintptr) error { load(fd, off, n); return nil })
	if n > 0 {
		var b [1]byte
		_, _ = f.ReadAt(b[:], off+n-1) // the last byte is read last
	}
}

func (f *osFile) ReadAhead(on bool) {
	_ = f.control("fadvise", func(fd uintptr) error { readAhead(fd, on); return nil })
}

func (f *osFile) WriteBack() {
	_ = f.control("sync_file_range", func(fd uintptr) error { writeBack(fd); return nil })
}

func (f *osFile) WriteRange(off, n int64) error {
	return f.syncs.do(func() error {
		return f.control(opWriteBack, func(fd uintptr) error { return writeRange(fd, off, n) })
	})
}

// SysFd returns the descriptor, which is valid until the file is closed.
func (f *osFile) SysFd() (uintptr, bool) { return f.Fd(), true }

// control calls fn with the descriptor. A concurrent Close waits until fn has returned.
func (f *osFile) control(op string, fn func(fd uintptr) error) error {
	rc, err := f.SyscallConn()
	if err != nil {
		return err
	}
	var ferr error
	if err := rc.Control(func(fd uintptr) { ferr = fn(fd) }); err != nil {
		return err
	}
	if ferr != nil {
		return &fs.PathError{Op: op, Path: f.Name(), Err: ferr}
	}
	return nil
}

// rootLock closes the directory together with the lock, so that the file system can be
// unmounted.
type rootLock struct {
	fs *osFS
	*root
}

func (l *rootLock) Close() error {
	l.fs.mu.Lock()
	if dir := l.dir.Name(); l.fs.roots[dir] == l.root {
		delete(l.fs.roots, dir)
	}
	l.fs.mu.Unlock()
	return errors.Join(unlock(l.lock), l.dir.Close())
}
