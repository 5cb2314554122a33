// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/base/vfs"
	"gregor/internal/testing/assert"
)

func TestAReadThatHangsIsPendingWhileOthersSucceed(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		disk := vfs.NewFaulty(vfs.NewMem())
		d := openTestDir(t, disk, "/d", Events{})
		defer d.Abandon()
		assert.NoError(t, vfs.WriteFileAtomic(disk, "/d/file", []byte("x")))
		var hung atomic.Bool
		disk.Add(vfs.Rule{Ops: vfs.OpRead, Path: "file", Before: func(vfs.Call) {
			if !hung.Swap(true) {
				time.Sleep(5500 * time.Millisecond)
			}
		}})
		go vfs.ReadFile(d.fs, "/d/file")

		var seconds []float64
		for range 7 {
			synctest.Wait()
			assert.Must(vfs.ReadFile(d.fs, "/d/file"))
			seconds = append(seconds, d.Delays(time.Now()).Pending.Seconds())
			time.Sleep(time.Second)
		}
		assert.Equal(t, "the pending time in each second", seconds, []float64{0, 0, 0, 3, 4, 5, 0})
	})
}
