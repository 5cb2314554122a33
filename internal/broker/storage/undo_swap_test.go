// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"fmt"
	"math/rand/v2"
	"sync"
	"syscall"
	"testing"

	"gregor/internal/base/vfs"
	"gregor/internal/testing/assert"
)

// The disk is full for one rename or for all from there on, and the power is cut before each change and at the end.
func TestAFailedReplacementLosesNoRecordInAPowerCut(t *testing.T) {
	t.Parallel()
	config := LogConfig{Durable: true, SegmentBytes: 600, Compact: true, FileDeleteDelay: -1}.WithDefaults()
	rng := rand.New(rand.NewPCG(1, 2))
	for _, times := range []int64{1, 0} {
		for step, failed := int64(1), true; failed; step++ {
			mem := vfs.NewMem()
			faulty := vfs.NewFaulty(mem)
			d, l := openOne(t, faulty, config)
			for range 9 {
				appendAt(t, l, simNow, 1)
			}
			assert.NoError(t, l.Flush())
			l.SetHighWatermark(9)
			d.sealAll()

			var mu sync.Mutex
			var disks []*vfs.Mem
			cutPower := func(vfs.Call) {
				mu.Lock()
				defer mu.Unlock()
				disks = append(disks, mem.CrashClone(rng.Int64N))
			}
			lift := faulty.Add(vfs.Rule{Ops: vfs.OpRename | vfs.OpRemove | vfs.OpSyncDir, Before: cutPower})
			faulty.Add(vfs.Rule{Ops: vfs.OpRename, Path: "0*", From: step, Times: times, Err: syscall.ENOSPC})
			failed = compactSome(l) != nil
			lift()
			cutPower(vfs.Call{})
			d.Abandon()

			for i, disk := range disks {
				checkKeptByCompactSome(t, fmt.Sprintf("rename %d fails %d times, power cut %d", step, times, i), disk, config)
			}
		}
	}
}

func checkKeptByCompactSome(t *testing.T, what string, disk vfs.FS, config LogConfig) {
	t.Helper()
	d, l := openOne(t, disk, config)
	defer d.Abandon()
	for _, offset := range []int64{0, 4, 6} {
		s, err := l.Read(offset, l.End(), 1, true)
		if err != nil || s.N == 0 || s.First != offset {
			t.Fatalf("%s: a read of offset %d begins at %d (error %v), want that offset", what, offset, s.First, err)
		}
		s.Release()
	}
}
