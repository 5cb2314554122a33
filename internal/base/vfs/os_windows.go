// SPDX-License-Identifier: Apache-2.0

package vfs

import (
	"errors"
	"io/fs"
	"os"

	"golang.org/x/sys/windows"
)

// openFile permits deletion, which os.OpenFile does not: files can be renamed and removed
// while they are open, as on other systems.
func openFile(name string, flag int, _ os.FileMode) (*os.File, error) {
	path, err := windows.UTF16PtrFromString(name)
	if err != nil {
		return nil, &fs.PathError{Op: "open", Path: name, Err: err}
	}
	access, disposition := uint32(windows.GENERIC_READ), uint32(windows.OPEN_EXISTING)
	if flag&os.O_RDWR != 0 {
		access |= windows.GENERIC_WRITE
	}
	if flag&os.O_CREATE != 0 {
		disposition = windows.OPEN_ALWAYS
		if flag&os.O_EXCL != 0 {
			disposition = windows.CREATE_NEW
		}
	}
	const share = windows.FILE_SHARE_READ | windows.FILE_SHARE_WRITE | windows.FILE_SHARE_DELETE
	h, err := windows.CreateFile(path, access, share, nil, disposition, windows.FILE_ATTRIBUTE_NORMAL, 0)
	if err != nil {
		return nil, &fs.PathError{Op: "open", Path: name, Err: err}
	}
	return os.NewFile(uintptr(h), name), nil
}

func isSystemNoSpace(err error) bool {
	return errors.Is(err, windows.ERROR_DISK_FULL) || errors.Is(err, windows.ERROR_HANDLE_DISK_FULL)
}

func datasync(fd uintptr) error { return windows.FlushFileBuffers(windows.Handle(fd)) }

func preallocate(uintptr, int64, int64) error { return nil }

func dropCache(uintptr, int64, int64) {}

func writeBack(uintptr) {}

func writeRange(uintptr, int64, int64) error { return nil }

func isOnLocalDisk(*os.File) bool { return false }

func absentOf(uintptr, int64, int64) int64 { return 0 }

func load(uintptr, int64, int64) {}

func readAhead(uintptr, bool) {}

// syncDir does nothing. NTFS has directory entries in its journal, which is written by a
// flush of the created file and by a rename that writes through (see rename).
func syncDir(string) error { return nil }

// syncsWhole returns false, because flushing a volume requires administrator rights.
func syncsWhole(*os.File) bool { return false }

func isOverlay(*os.File) bool { return false }

func (r *root) sync() error { return ErrUnsupported }

func cacheID(string) string { return "" }

// rename is durable when it returns, because directories cannot be synced.
func rename(oldName, newName string) error {
	from, err := windows.UTF16PtrFromString(oldName)
	if err != nil {
		return &os.LinkError{Op: "rename", Old: oldName, New: newName, Err: err}
	}
	to, err := windows.UTF16PtrFromString(newName)
	if err != nil {
		return &os.LinkError{Op: "rename", Old: oldName, New: newName, Err: err}
	}
	if err := windows.MoveFileEx(from, to, windows.MOVEFILE_REPLACE_EXISTING|windows.MOVEFILE_WRITE_THROUGH); err != nil {
		return &os.LinkError{Op: "rename", Old: oldName, New: newName, Err: err}
	}
	return nil
}

// link is refused, because Stat does not tell which files have other links, and CopyOnWrite depends on that.
func link(oldName, newName string) error {
	return &os.LinkError{Op: "link", Old: oldName, New: newName, Err: ErrUnsupported}
}

func hasOtherLinks(fs.FileInfo) bool { return false }

func usage(dir string) (Usage, error) {
	path, err := windows.UTF16PtrFromString(dir)
	if err != nil {
		return Usage{}, &fs.PathError{Op: "usage", Path: dir, Err: err}
	}
	var free, total uint64
	if err := windows.GetDiskFreeSpaceEx(path, &free, &total, nil); err != nil {
		return Usage{}, &fs.PathError{Op: "usage", Path: dir, Err: err}
	}
	return Usage{Total: int64(total), Free: int64(free)}, nil
}

// unlock ends the lock and closes its file.
func unlock(f *os.File) error { return f.Close() }

func lock(name string) (*os.File, error) {
	f, err := openFile(name, os.O_RDWR|os.O_CREATE, 0)
	if err != nil {
		return nil, err
	}
	const flags = windows.LOCKFILE_EXCLUSIVE_LOCK | windows.LOCKFILE_FAIL_IMMEDIATELY
	err = windows.LockFileEx(windows.Handle(f.Fd()), flags, 0, 1, 0, new(windows.Overlapped))
	if err == nil {
		return f, nil
	}
	_ = f.Close()
	if errors.Is(err, windows.ERROR_LOCK_VIOLATION) {
		err = ErrLocked
	}
	return nil, &fs.PathError{Op: "lock", Path: name, Err: err}
}

// AllocatedBytes reports that a result of Stat does not include the file's disk space.
func AllocatedBytes(fs.FileInfo) (n int64, known bool) { return 0, false }
