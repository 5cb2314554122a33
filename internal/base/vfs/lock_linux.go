// SPDX-License-Identifier: Apache-2.0

package vfs

import (
	"errors"

	"golang.org/x/sys/unix"
)

// Linux has two kinds of file lock, which do not see each other. Java, and so Kafka, takes a record
// lock with fcntl. Other programs may take only the lock of flock. So a lock consists of both.
//
// The record lock belongs to the open file, not to the process. A lock of the process would end when
// the process closes any other descriptor of the file.

// lockFile returns unix.EWOULDBLOCK if somebody else holds a lock of either kind.
func lockFile(fd uintptr) error {
	if err := lockRecords(fd); err != nil {
		return err
	}
	if err := flock(fd, unix.LOCK_EX|unix.LOCK_NB); !errors.Is(err, unix.EWOULDBLOCK) {
		return err
	}

	// A network file system may have one kind of lock only, so that the obstacle was our own record lock.
	_ = setRecordLock(fd, unix.F_UNLCK)
	return flock(fd, unix.LOCK_EX|unix.LOCK_NB)
}

func lockRecords(fd uintptr) error {
	err := setRecordLock(fd, unix.F_WRLCK)
	switch {
	case err == nil:
		return nil
	case errors.Is(err, unix.EAGAIN), errors.Is(err, unix.EACCES):
		return unix.EWOULDBLOCK
	}

	// A sandbox without locks of open files can still tell whether a process has a record lock.
	held := unix.Flock_t{Type: unix.F_WRLCK}
	if unix.FcntlFlock(fd, unix.F_GETLK, &held) == nil && held.Type != unix.F_UNLCK {
		return unix.EWOULDBLOCK
	}
	return nil
}

func setRecordLock(fd uintptr, kind int16) error {
	return retry(func() error { return unix.FcntlFlock(fd, unix.F_OFD_SETLK, &unix.Flock_t{Type: kind}) })
}

func unlockFile(fd uintptr) error {
	_ = setRecordLock(fd, unix.F_UNLCK) // It fails where the lock could not be taken.
	return flock(fd, unix.LOCK_UN)
}
