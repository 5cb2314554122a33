// SPDX-License-Identifier: Apache-2.0

package clean

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/base/span"
	"gregor/internal/base/steady"
	"gregor/internal/base/vfs"
	"gregor/internal/broker/storage"
	"gregor/internal/protocol/batch"
	"gregor/internal/testing/assert"
)

func TestADeletedValueOfAnIdleLogIsGoneAfterTheLag(t *testing.T) {
	t.Parallel()
	const lag, rounds = time.Hour, time.Minute
	now := func() int64 { return time.Now().UnixMilli() }
	for _, c := range []struct {
		name      string
		timestamp func() int64
		minLag    time.Duration
		// The value is there after keptFor, and gone a few rounds later unless it stays.
		keptFor time.Duration
		stays   bool
	}{
		{name: "the present time", timestamp: now, keptFor: lag - time.Second},
		{name: "no timestamp", timestamp: func() int64 { return -1 }, keptFor: lag - time.Second},
		{name: "old records", timestamp: func() int64 { return now() - 2*lag.Milliseconds() }, keptFor: lag/10 - time.Second},
		{name: "compaction on hold", timestamp: now, minLag: span.Forever, keptFor: 2 * lag, stays: true},
	} {
		synctest.Test(t, func(t *testing.T) {
			cfg := storage.LogConfig{MinDirtyRatio: 1, MinCompactionLag: c.minLag, MaxCompactionLag: lag}
			b := newCleanerTest(t, vfs.NewMem(), 1, cfg.WithDefaults(), nil)
			l := b.logs[0]
			for _, value := range [][]byte{[]byte("private"), nil} {
				builder := batch.NewBuilder(batch.None)
				builder.Append(c.timestamp(), []byte("ann"), value)
				assert.Must(l.Append(assert.Must(builder.Bytes()), storage.Append{}))
			}
			l.SetHighWatermark(l.End())

			ctx, cancel := context.WithCancel(t.Context())
			defer synctest.Wait()
			defer cancel()
			go b.cleaner.Run(ctx)

			time.Sleep(c.keptFor)
			assert.Equal(t, c.name+": segments before the lag has passed", len(assert.Must(l.Segments())), 1)
			time.Sleep(rounds)
			assert.Equal(t, c.name+": the value is there", l.HasBatchAt(0), c.stays)

			time.Sleep(3 * lag)
			b.mu.Lock()
			defer b.mu.Unlock()
			if len(b.order) > 1 {
				t.Errorf("%s: the idle log was cleaned %d times", c.name, len(b.order))
			}
		})
	}
}

func TestATinyLagRollsAnIdleSegmentOnlyAfterThePause(t *testing.T) {
	t.Parallel()
	cfg, now := storage.LogConfig{MaxCompactionLag: time.Millisecond}, steady.At(time.Now())
	assert.Equal(t, "a roll before the pause has passed", rollIsDue(cfg, 1, storage.CompactionRollPause-1, now), false)
	assert.Equal(t, "a roll after the pause", rollIsDue(cfg, 1, storage.CompactionRollPause, now), true)
}
