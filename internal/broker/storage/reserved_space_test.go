// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"errors"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/base/steady"
	"gregor/internal/base/vfs"
	"gregor/internal/protocol/batch"
	"gregor/internal/protocol/internaltopic"
)

// reservedDisk is a directory with both parts of the reserve.
type reservedDisk struct {
	*vfs.Faulty
	t *testing.T
	d *Dir
}

const testReserve = 4 * reserveStep

func newReservedDisk(t *testing.T) *reservedDisk {
	f := vfs.NewFaulty(vfs.NewMem())
	d, err := OpenDir(DirConfig{FS: f, Path: "/data", NodeID: 1, ReserveBytes: testReserve, SharedReserveBytes: testReserve})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(d.Abandon)
	return &reservedDisk{f, t, d}
}

func (r *reservedDisk) open(topic string, c LogConfig) *Log {
	r.t.Helper()
	c.Create = true
	var id [16]byte
	copy(id[:], topic)
	l, err := r.d.Open(Name{topic, 0}, id, c)
	if err != nil {
		r.t.Fatal(err)
	}
	return l
}

// fill appends up to n batches of about 1,000 bytes, and returns how many the log took.
func (r *reservedDisk) fill(l *Log, n int) int {
	r.t.Helper()
	for i := range n {
		_, err := l.Append(testBatch(1, simNow, 1000), Append{})
		if errors.Is(err, ErrNoSpace) {
			return i
		}
		if err != nil {
			r.t.Fatal(err)
		}
	}
	return n
}

func TestCoordinatorsWriteToAFullDisk(t *testing.T) {
	t.Parallel()
	for _, topic := range []string{internaltopic.Offsets, internaltopic.Transactions, internaltopic.ShareState} {
		synctest.Test(t, func(t *testing.T) {
			r := newReservedDisk(t)
			records, metadata := r.open("t", LogConfig{}.WithDefaults()), r.open("metadata", LogConfig{Reserve: true}.WithDefaults())
			for round := range 2 {
				r.Limit(0)
				coordinator := r.open(topic, LogConfig{}.WithDefaults())
				taken := r.fill(coordinator, 1)
				time.Sleep(2 * lessSpaceAfter)
				if n := r.fill(records, 1); n != 0 {
					t.Errorf("%s, round %d: a producer got space of the reserve", topic, round)
				}
				if _, err := records.Append(batch.EndTxnMarker(batch.Commit, simNow, 7, 0, 0), Append{Origin: Coordinator}); err != nil {
					t.Errorf("%s, round %d: a transaction cannot end: %v", topic, round, err)
				}

				taken += r.fill(coordinator, 1000)
				if taken < 150 || taken > 260 {
					t.Errorf("%s, round %d: it took %d KB, want most of the shared 256 KiB", topic, round, taken)
				}
				if n := r.fill(metadata, 200); n != 200 {
					t.Errorf("%s, round %d: the metadata log then took %d KB, want 200", topic, round, n)
				}
				if n := r.fill(coordinator, 1); n != 0 {
					t.Errorf("%s, round %d: it got space of the metadata log", topic, round)
				}

				r.Limit(-1)
				if n := r.fill(records, 1); n != 1 {
					t.Errorf("%s, round %d: records are refused although there is space again", topic, round)
				}
			}
		})
	}
}

func TestCoordinatorKeepsAnOldSegmentWithoutInodes(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		r := newReservedDisk(t)
		l := r.open(internaltopic.Offsets, LogConfig{SegmentAge: time.Second}.WithDefaults())
		r.fill(l, 1)
		r.Add(vfs.Rule{Ops: vfs.OpCreate, Err: syscall.ENOSPC})
		for i := range 10 {
			if _, err := l.Append(testBatch(1, simNow+5000, 100), Append{}); err != nil {
				t.Fatalf("append %d after segment.ms: %v", i, err)
			}
		}
	})
}

func TestRetentionFreesAFullDisk(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		refused  vfs.Rule
		batches  int
		wantLeft int64 // The bytes of so many batches may stay on the disk.
	}{
		"no inode for a segment": {vfs.Rule{Ops: vfs.OpCreate}, 5, 1},
		"no inode for an index":  {vfs.Rule{Ops: vfs.OpCreate, Path: "*index*"}, 1, 0},
		"no block for an index":  {vfs.Rule{Ops: vfs.OpWrite, Path: "*index*"}, 1, 0},
		"no block for an inode":  {vfs.Rule{Ops: vfs.OpCreate, Path: "*.log", Times: 2}, 1, 0},
	} {
		synctest.Test(t, func(t *testing.T) {
			r := newReservedDisk(t)
			l := r.open("t", LogConfig{Delete: true, SegmentBytes: 1500, FileDeleteDelay: -1}.WithDefaults())
			r.fill(l, c.batches)
			l.hw.Store(l.End())
			synctest.Wait()

			c.refused.Err = syscall.ENOSPC
			r.Add(c.refused)
			if _, err := l.Retain(steady.At(time.Now())); err != nil {
				t.Errorf("%s: %v", name, err)
			}
			time.Sleep(10 * time.Second)

			var left int64
			files, _ := r.List("/data/t-0")
			for _, f := range files {
				if strings.Contains(f.Name(), ".log") {
					b, _ := vfs.ReadFile(r, "/data/t-0/"+f.Name())
					left += int64(len(b)) / 1000
				}
			}
			if left != c.wantLeft {
				t.Errorf("%s: %d batches are left on the disk, want %d", name, left, c.wantLeft)
			}
		})
	}
}
