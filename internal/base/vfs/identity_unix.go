// SPDX-License-Identifier: Apache-2.0

//go:build unix

package vfs

import (
	"io/fs"
	"os"

	"golang.org/x/sys/unix"
)

func withReserve(dir string, u Usage) (Usage, error) {
	if os.Geteuid() != 0 {
		return u, nil
	}
	var st unix.Statfs_t
	if err := retry(func() error { return unix.Statfs(dir, &st) }); err != nil {
		return u, &fs.PathError{Op: "statfs", Path: dir, Err: err}
	}
	u.Free = max(u.Free, bytesOf(st.Bfree, int64(st.Bsize))) //nolint:unconvert // a uint32 on macOS
	return u, nil
}
