// SPDX-License-Identifier: Apache-2.0

package state

import (
	"fmt"
	"hash/crc32"
	"path/filepath"

	"gregor/internal/base/vfs"
)

// ownDirectory returns dir, or a directory beside it if dir belongs to an application whose name differs only in case.
// Where case is ignored, the applications Orders and orders would otherwise open one database.
func ownDirectory(fsys vfs.FS, dir string) string {
	if other, _ := vfs.OtherSpelling(fsys, dir); other == "" {
		return dir
	}
	return fmt.Sprintf("%s@%08x", dir, crc32.ChecksumIEEE([]byte(filepath.Base(dir))))
}

// unreserved returns dir, or a directory beside it if Windows takes the application's name for a device, as it does
// "aux.events". No application's name contains the prefix.
func unreserved(fsys vfs.FS, dir string) string {
	if vfs.CheckNotReserved(fsys, dir) == nil {
		return dir
	}
	return filepath.Join(filepath.Dir(dir), "@"+filepath.Base(dir))
}
