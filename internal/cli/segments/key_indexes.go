// SPDX-License-Identifier: Apache-2.0

package segments

import (
	"errors"
	"io/fs"
	"path/filepath"

	"gregor/internal/base/vfs"
	"gregor/internal/broker/storage/keyindex"
)

// verifyKeyIndexes checks every key index beneath dir.
func verifyKeyIndexes(dir string) (bad []Damage, _ error) {
	err := filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if errors.Is(err, fs.ErrNotExist) {
			return nil // A running broker has deleted it.
		}
		if err != nil || !d.IsDir() || d.Name() != keyindex.DirName {
			return err
		}

		_, damaged, err := keyindex.Verify(vfs.OS(), filepath.Dir(path))
		for _, reason := range damaged {
			bad = append(bad, Damage{
				File: path, Offset: -1,
				Reason: reason.Error() + "; this key index holds no records, and the broker rebuilds a file that it finds damaged",
			})
		}
		return err
	})
	return bad, err
}
