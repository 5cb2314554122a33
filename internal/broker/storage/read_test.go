// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"errors"
	"testing"
	"testing/synctest"

	"gregor/internal/base/vfs"
)

func TestRetentionOvertakesARead(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		l := &tieredLog{t: t}
		l.openOn(vfs.NewMem())
		l.fill()
		// A read that has checked its offset waits while the log is being opened.
		l.opening.lock()
		l.filesOpen.Store(false)
		go func() {
			got, err := l.Read(0, l.End(), 1000, true)
			if !errors.As(err, &ErrOffsetOutOfRange{}) {
				t.Errorf("the read of offset 0 begins at %d, with error %v; want it to be out of range", got.First, err)
			}
		}()
		synctest.Wait()
		l.filesOpen.Store(true)
		l.deleteUploaded()
		l.opening.unlock()
		synctest.Wait()
	})
}
