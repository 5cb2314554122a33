// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"sync/atomic"
	"testing"
	"testing/synctest"

	"gregor/internal/base/vfs"
	"gregor/internal/testing/assert"
)

// heldWriteBack is a file whose write-back does not start before release is closed.
type heldWriteBack struct {
	vfs.File
	calls   atomic.Int64
	release chan struct{}
}

func (f *heldWriteBack) WriteBack() {
	f.calls.Add(1)
	<-f.release
}

func TestWriteBacksStartInParallelWithABound(t *testing.T) {
	inJournalled(t, func(t *testing.T, j *journalled) {
		h := assert.Must(j.l.active.File())
		defer h.Release()
		file := h.File

		const row = writeBacksInARow
		for logs, want := range map[int]int{2: 1, row: 1, 3 * row: 3, 2 * syncsAtOnce * row: syncsAtOnce} {
			held := &heldWriteBack{File: file, release: make(chan struct{})}
			h.File = held
			jobs := make([]commitJob, logs)
			for i := range jobs {
				jobs[i] = commitJob{log: j.l, segs: *j.l.segs.Load()}
			}

			go func() { assert.Equal(t, "the error", j.d.syncSingly(jobs), nil) }()
			synctest.Wait()
			assert.Equal(t, "write-backs at once", held.calls.Load(), int64(want))
			close(held.release)
			synctest.Wait()
			assert.Equal(t, "write-backs in all", held.calls.Load(), int64(logs))
		}
	})
}
