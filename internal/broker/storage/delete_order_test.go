// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"gregor/internal/base/vfs"
	"gregor/internal/testing/assert"
)

func TestADeletedLogKeepsItsFilesUntilItsNewNameIsDurable(t *testing.T) {
	t.Parallel()
	t.Run("after the delay", func(t *testing.T) {
		checkRemovalAwaitsSync(t, func(d *Dir) { d.removeDue(time.Now().Add(2 * time.Hour)) })
	})
	t.Run("for a replay", func(t *testing.T) { checkRemovalAwaitsSync(t, (*Dir).freeSpaceForReplay) })
}

func checkRemovalAwaitsSync(t *testing.T, remove func(*Dir)) {
	t.Helper()
	for syncFails, want := range map[bool]int{false: 0, true: 1} {
		path, disk := t.TempDir(), vfs.NewFaulty(vfs.OS())
		d := openTestDir(t, disk, path, Events{})
		l := assert.Must(d.Open(Name{"t", 0}, testID, LogConfig{Create: true, FileDeleteDelay: time.Hour}.WithDefaults()))
		appendAt(t, l, simNow, 3)
		assert.NoError(t, d.Delete(l.Name()))

		if syncFails {
			disk.Add(vfs.Rule{Ops: vfs.OpSyncDir, Err: syscall.EIO})
		}
		remove(d)
		assert.Equal(t, "segments that are left", len(assert.Must(filepath.Glob(filepath.Join(path, "t-0*", "*.log")))), want)
		d.Abandon()
	}
}
