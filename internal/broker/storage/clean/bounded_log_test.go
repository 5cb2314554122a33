// SPDX-License-Identifier: Apache-2.0

package clean

import (
	"testing"
	"testing/synctest"

	"gregor/internal/base/vfs"
	"gregor/internal/broker/storage"
)

func TestCleaningStopsAtTheBound(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := newCleanerTest(t, vfs.NewMem(), 1, storage.LogConfig{}.WithDefaults(), nil)
		l, bound := b.logs[0], int64(0)
		b.cleaner.cfg.Logs = func() []Log { return []Log{Bounded(WrapLog(l), bound)} }
		fill(t, l, 14)
		fill(t, l, 14)
		w := b.cleaner.NewWorker()
		// Each segment has seven keys twice. The bound 20 is within the second segment.
		for _, c := range []struct{ bound, records int64 }{{0, 28}, {20, 21}, {28, 7}} {
			bound = c.bound
			w.Step(t.Context())
			if got := b.cleaner.Checkpoint(l.Dir().Path(), l.Name()); got > bound || (bound == 28 && got != 28) {
				t.Errorf("with the bound %d the checkpoint is %d; want at most the bound, and 28 in the end", bound, got)
			}
			var records int64
			for _, v := range batches(t, l) {
				records += int64(v.Count())
			}
			if records != c.records {
				t.Errorf("with the bound %d, %d records are left; want %d", bound, records, c.records)
			}
		}
	})
}
