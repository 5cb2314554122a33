// SPDX-License-Identifier: Apache-2.0

package clean

import (
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/base/steady"
	"gregor/internal/base/vfs"
	"gregor/internal/broker/storage"
	"gregor/internal/protocol/batch"
	"gregor/internal/testing/assert"
	"gregor/internal/testing/clockstep"
)

func TestAClockThatIsBrieflyAheadRemovesNoTombstone(t *testing.T) {
	t.Parallel()
	began := time.Now()
	synctest.Test(t, func(t *testing.T) {
		b := newCleanerTest(t, vfs.NewMem(), 1, storage.LogConfig{MinDirtyRatio: 0.01}.WithDefaults(), nil)
		l, now := b.logs[0], began
		cleaner := New(Config{
			FS: b.cleaner.cfg.FS, Logs: b.cleaner.cfg.Logs, Now: func() time.Time { return now }, Clock: steady.Alone(now),
		})
		builder := batch.NewBuilder(batch.None)
		builder.Append(1, []byte("deleted"), nil)
		assert.Must(l.Append(assert.Must(builder.Bytes()), storage.Append{}))

		const week = 7 * 24 * time.Hour
		for _, c := range []struct {
			name string
			now  time.Time
			want bool
		}{
			{"during a step, which must not set the horizon,", clockstep.By(began, 2*week), true},
			{"at the right time", began, true},
			{"after a step", clockstep.By(began, week), true},
			{"after a week", began.Add(week), false},
		} {
			now = c.now
			fill(t, l, 1)
			assert.Equal(t, c.name+" the log is cleaned", cleaner.NewWorker().Step(t.Context()), true)
			assert.Equal(t, c.name+" the tombstone is there", l.HasBatchAt(0), c.want)
		}
	})
}
