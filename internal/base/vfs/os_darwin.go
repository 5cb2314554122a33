// SPDX-License-Identifier: Apache-2.0

package vfs

import (
	"errors"
	"os"

	"golang.org/x/sys/unix"
)

// datasync uses F_FULLFSYNC, as os.File.Sync does: on darwin fsync(2) does not flush the
// drive's cache.
func datasync(fd uintptr) error {
	err := retry(func() error { _, err := unix.FcntlInt(fd, unix.F_FULLFSYNC, 0); return err })
	if errors.Is(err, unix.ENOTSUP) || errors.Is(err, unix.EINVAL) {
		return retry(func() error { return unix.Fsync(int(fd)) }) // a network file system
	}
	return err
}

// preallocate reserves n bytes after the last block of the file and ignores off: darwin
// supports only that, and logs reserve space at their end.
func preallocate(fd uintptr, _, n int64) error {
	store := unix.Fstore_t{Flags: unix.F_ALLOCATEALL, Posmode: unix.F_PEOFPOSMODE, Length: n}
	err := retry(func() error { return unix.FcntlFstore(fd, unix.F_PREALLOCATE, &store) })
	if errors.Is(err, unix.ENOTSUP) || errors.Is(err, unix.EINVAL) {
		return nil
	}
	return err
}

func dropCache(uintptr, int64, int64) {}

func writeBack(uintptr) {}

func writeRange(uintptr, int64, int64) error { return nil }

func isOnLocalDisk(*os.File) bool { return false }

func absentOf(uintptr, int64, int64) int64 { return 0 }

func load(uintptr, int64, int64) {}

func readAhead(uintptr, bool) {}

// syncsWhole returns false, because sync(2) does not wait for the writes.
func syncsWhole(*os.File) bool { return false }

func isOverlay(*os.File) bool { return false }

func (r *root) sync() error { return ErrUnsupported }

func cacheID(string) string { return "" }

// isInMemory does not recognize a RAM disk that has an ordinary file system.
func isInMemory(st *unix.Statfs_t) bool { return unix.ByteSliceToString(st.Fstypename[:]) == "tmpfs" }

// countedBlockSize returns the unit of the block counts. Darwin has the size of a transfer in Iosize.
func countedBlockSize(st *unix.Statfs_t) int64 { return int64(st.Bsize) }

// lockFile also excludes Java's record locks, because darwin keeps both kinds of lock in one list.
func lockFile(fd uintptr) error { return flock(fd, unix.LOCK_EX|unix.LOCK_NB) }

func unlockFile(fd uintptr) error { return flock(fd, unix.LOCK_UN) }
