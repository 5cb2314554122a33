// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/base/vfs"
)

// TestDeleteLogWhileSealing: a segment may still be sealed while its log is deleted. No durable
// point is left that would apply to the next log of that name.
func TestDeleteLogWhileSealing(t *testing.T) {
	t.Parallel()
	mem := vfs.NewMem()
	d := openTestDir(t, mem, "/data", Events{})
	name := Name{"t", 0}
	grow := func(l *Log, n int) {
		t.Helper()
		for range n {
			v := testBatch(1, 1000, 100)
			v.SetBaseOffset(l.End())
			if _, err := l.Append(v, Append{Origin: Replication}); err != nil {
				t.Fatal(err)
			}
		}
	}
	future := func() *Log {
		t.Helper()
		l, err := d.OpenFuture(name, testID, LogConfig{Create: true, SegmentBytes: 1000}.WithDefaults())
		if err != nil {
			t.Fatal(err)
		}
		return l
	}
	d.maintenance.sealing.lock() // maintenance is slow
	grow(future(), 100)
	if err := d.DropFuture(name); err != nil {
		t.Fatal(err)
	}
	d.maintenance.sealing.unlock()
	d.sealAll()
	l := future()
	grow(l, 3)
	d.Abandon()
	d = openTestDir(t, mem, "/data", Events{})
	l = future()
	if r := l.Recovery(); l.End() != 3 || len(r.Damage) > 0 {
		t.Errorf("the log ends at %d, not 3; damage %v", l.End(), r.Damage)
	}
}

// TestDeleteLogWithDeletedSegments: segments that wait for their deletion when their log is deleted
// do not cause files of a new log of that name to be deleted.
func TestDeleteLogWithDeletedSegments(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		mem := vfs.NewMem()
		d, l := openOne(t, mem, LogConfig{}.WithDefaults())
		defer d.Abandon()
		appendAt(t, l, simNow, 1)
		if err := l.TruncateFully(5); err != nil { // its first segment is deleted in a minute
			t.Fatal(err)
		}
		const waits = "/data/t-0/00000000000000000000.log.1.deleted"
		if _, err := mem.Stat(waits); err != nil {
			t.Fatal(err)
		}
		if err := d.Delete(l.Name()); err != nil {
			t.Fatal(err)
		}
		if _, err := d.Open(l.Name(), testID, LogConfig{Create: true}.WithDefaults()); err != nil {
			t.Fatal(err)
		}
		f, err := mem.Create(waits)
		if err != nil {
			t.Fatal(err)
		}
		_ = f.Close()
		time.Sleep(2 * time.Minute)
		if _, err := mem.Stat(waits); err != nil {
			t.Errorf("a file of the new log: %v", err)
		}
	})
}
