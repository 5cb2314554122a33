// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"errors"
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/base/steady"
	"gregor/internal/base/vfs"
)

func TestPowerCutAfterRetentionLeavesNoGap(t *testing.T) {
	t.Parallel()
	const end = 4
	for name, c := range map[string]struct {
		start        int64
		checkpointed bool
	}{
		"above the recovery point": {start: end - 1},
		"below the recovery point": {start: end - 1, checkpointed: true},
		"with the active segment":  {start: end},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				disk := vfs.NewMem()
				l := openExpiringLog(t, disk)
				for range end {
					rolled := l.Roll()
					_, appended := l.Append(testBatch(1, 1, 10), Append{})
					if err := errors.Join(rolled, appended, l.Flush()); err != nil {
						t.Fatal(err)
					}
				}
				synctest.Wait()
				if c.checkpointed {
					if err := l.dir.checkpoints.write(); err != nil {
						t.Fatal(err)
					}
				}
				l.SetHighWatermark(c.start)
				if n, err := l.Retain(steady.At(time.Now())); int64(n) != c.start || err != nil {
					t.Fatalf("deleted %d segments, %v; want %d", n, err, c.start)
				}
				for seed := range uint64(60) {
					after := openExpiringLog(t, disk.CrashClone(rand.New(rand.NewPCG(seed, 0)).Int64N))
					segments, err := after.Segments()
					if err != nil || len(segments) != 1 || len(after.recovery.Damage) > 0 {
						t.Fatalf("seed %d: %d segments, %v, damage %v; want one intact segment", seed, len(segments), err, after.recovery.Damage)
					}
					if after.start.Load() != c.start || after.end.Load() != end {
						t.Fatalf("seed %d: offsets [%d, %d), want [%d, %d)", seed, after.start.Load(), after.end.Load(), c.start, end)
					}
				}
			})
		})
	}
}

func openExpiringLog(t *testing.T, disk *vfs.Mem) *Log {
	t.Helper()
	d := openTestDir(t, disk, "/data", Events{})
	t.Cleanup(d.Abandon)
	l, err := d.Open(Name{"t", 0}, testID, LogConfig{
		Create: true, Durable: true, Delete: true, Retention: time.Hour, RetentionBytes: -1,
	}.WithDefaults())
	if err != nil {
		t.Fatal(err)
	}
	return l
}
