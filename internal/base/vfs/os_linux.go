// SPDX-License-Identifier: Apache-2.0

package vfs

import (
	"cmp"
	"errors"
	"os"

	"golang.org/x/sys/unix"
)

var pageSize = os.Getpagesize()

func datasync(fd uintptr) error {
	return retry(func() error { return unix.Fdatasync(int(fd)) })
}

func preallocate(fd uintptr, off, n int64) error {
	if err := reserve(fd, off, n); !errors.Is(err, ErrUnsupported) {
		return err
	}
	return nil
}

func reserve(fd uintptr, off, n int64) error {
	err := retry(func() error { return unix.Fallocate(int(fd), unix.FALLOC_FL_KEEP_SIZE, off, n) })
	if errors.Is(err, unix.EOPNOTSUPP) || errors.Is(err, unix.ENOSYS) {
		return ErrUnsupported
	}
	return err
}

func dropCache(fd uintptr, off, n int64) {
	_ = unix.Fadvise(int(fd), off, n, unix.FADV_DONTNEED)
}

// absentOf uses cachestat, which Linux has since 6.5.
func absentOf(fd uintptr, off, n int64) int64 {
	if n <= 0 {
		return 0
	}
	var st unix.Cachestat_t
	if err := unix.Cachestat(uint(fd), &unix.CachestatRange{Off: uint64(off), Len: uint64(n)}, &st, 0); err != nil {
		return 0
	}
	page := int64(pageSize)
	pages := (off+n-1)/page - off/page + 1
	return max(0, pages-int64(st.Cache)) * page
}

func load(fd uintptr, off, n int64) {
	_ = unix.Fadvise(int(fd), off, n, unix.FADV_WILLNEED)
}

func readAhead(fd uintptr, on bool) {
	advice := unix.FADV_NORMAL
	if !on {
		advice = unix.FADV_RANDOM
	}
	_ = unix.Fadvise(int(fd), 0, 0, advice)
}

func writeBack(fd uintptr) {
	_ = unix.SyncFileRange(int(fd), 0, 0, unix.SYNC_FILE_RANGE_WRITE)
}

// writeRange ignores the errors of a kernel or a sandbox that does not offer the call.
func writeRange(fd uintptr, off, n int64) error {
	const writeAndWait = unix.SYNC_FILE_RANGE_WAIT_BEFORE | unix.SYNC_FILE_RANGE_WRITE | unix.SYNC_FILE_RANGE_WAIT_AFTER
	switch err := unix.SyncFileRange(int(fd), off, n, writeAndWait); {
	case errors.Is(err, errors.ErrUnsupported), errors.Is(err, unix.EINVAL), errors.Is(err, unix.EPERM), errors.Is(err, unix.EINTR):
		return nil
	default:
		return err
	}
}

// isOnLocalDisk reports whether the file is on one of the local file systems that brokers usually run on.
func isOnLocalDisk(f *os.File) bool {
	var st unix.Statfs_t
	err := retry(func() error { return unix.Fstatfs(int(f.Fd()), &st) })
	kind := uint32(st.Type)
	return err == nil && (kind == unix.EXT4_SUPER_MAGIC || kind == unix.XFS_SUPER_MAGIC || kind == unix.BTRFS_SUPER_MAGIC)
}

func isInMemory(st *unix.Statfs_t) bool {
	kind := uint32(st.Type) // The field is signed on some architectures.
	return kind == unix.TMPFS_MAGIC || kind == unix.RAMFS_MAGIC
}

// countedBlockSize returns the unit of the block counts. Bsize is only the preferred size of a
// transfer: virtiofs reports 1 MiB there, and counts blocks of 4 KiB.
func countedBlockSize(st *unix.Statfs_t) int64 {
	return int64(cmp.Or(st.Frsize, st.Bsize)) //nolint:unconvert // an int32 on 32-bit systems
}
