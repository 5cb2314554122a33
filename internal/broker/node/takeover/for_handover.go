// SPDX-License-Identifier: Apache-2.0

package takeover

import (
	"path/filepath"

	"gregor/internal/base/vfs"
)

// GuardName is the name of an empty file in a directory that was handed over. No release starts beside this name, not even
// one without handovers, which would acknowledge records that Kafka never gets.
const GuardName = undoneName

// HasGuard tells whether a directory has that file, as opposed to the folder of an interrupted Undo.
func HasGuard(fsys vfs.FS, path string) bool {
	info, err := fsys.Stat(filepath.Join(path, GuardName))
	return err == nil && !info.IsDir()
}

// IsUnfinished tells whether a directory was taken over, and still has Kafka's files.
func IsUnfinished(fsys vfs.FS, path string) bool {
	d := survey(fsys, []string{path})[0]
	return d.isStaged || d.isUndone || (d.hasHome && d.isFormatted && !d.isFinished)
}

// Lock keeps Kafka and Gregor from starting on the directories that exist. release leaves no new file behind.
func Lock(fsys vfs.FS, paths []string) (release func(), _ error) {
	held := &locks{fs: fsys}
	for _, path := range paths {
		if !exists(fsys, path) {
			continue
		}
		if err := held.take(path); err != nil {
			held.release()
			return nil, err
		}
	}
	return held.release, nil
}
