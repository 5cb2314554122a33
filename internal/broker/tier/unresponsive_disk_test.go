// SPDX-License-Identifier: Apache-2.0

package tier

import (
	"testing"
	"testing/synctest"

	"gregor/internal/broker/storage"
	"gregor/internal/testing/assert"
)

func TestCacheGivesUpAnUnresponsiveDiskAndCleansUpLater(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var disk watchedDisk
		dir := new(storage.Dir)
		disk.dir.Store(dir)
		resumed, removals := make(chan struct{}), 0
		hang := func() error {
			dir.SetUnresponsive(true)
			<-resumed
			return nil
		}
		remove := func() error {
			removals++
			return nil
		}

		assert.Equal(t, "the call that hangs", disk.call(hang, remove), errDiskUnresponsive)
		assert.Equal(t, "the next call", disk.call(hang, remove), errDiskUnresponsive)
		disk.runPostponed()
		assert.Equal(t, "removals during the stall", removals, 0)

		dir.SetUnresponsive(false)
		close(resumed)
		synctest.Wait()
		disk.runPostponed()
		assert.Equal(t, "removals after the stall", removals, 2)
	})
}
