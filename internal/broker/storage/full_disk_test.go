// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"errors"
	"slices"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/base/vfs"
)

func TestSpaceNeeded(t *testing.T) {
	t.Parallel()
	const mib = 1 << 20
	for _, c := range []struct {
		what string
		spaceNeeds
		full time.Duration
		want int64
	}{
		{"a large disk", spaceNeeds{held: 1 << 40, segment: 1 << 30, append: mib}, 0, 512 * mib},
		{"less in all logs than in a segment", spaceNeeds{held: 64 * mib, segment: 1 << 30, append: 1000}, 0, 4 * mib},
		{"segments too small for such appends", spaceNeeds{held: 1 << 40, segment: 2 * mib, append: 2 * mib}, 0, 4 * mib},
		{"nothing left to free", spaceNeeds{segment: 1 << 30, append: 1000}, 0, 2000},
		{"after a while", spaceNeeds{held: 1 << 40, segment: 1 << 30, append: mib, atFirst: 10 * mib}, lessSpaceAfter, 74 * mib},
		{"never more for the waiting", spaceNeeds{held: 1 << 40, segment: 8 * mib, append: mib, atFirst: 100 * mib}, lessSpaceAfter, 4 * mib},
	} {
		if got := spaceNeeded(c.spaceNeeds, c.full); got != c.want {
			t.Errorf("%s: %d, want %d", c.what, got, c.want)
		}
	}
}

// fullDisk is a directory on a full disk that records its NoSpace events.
type fullDisk struct {
	*vfs.Faulty
	d *Dir
	l *Log

	mu     sync.Mutex
	events []bool
}

func newFullDisk(t *testing.T, c LogConfig) *fullDisk {
	t.Helper()
	f := &fullDisk{Faulty: vfs.NewFaulty(vfs.NewMem())}
	f.d = openTestDir(t, f, "/data", Events{NoSpace: func(_ string, full bool) {
		f.mu.Lock()
		defer f.mu.Unlock()
		f.events = append(f.events, full)
	}})
	t.Cleanup(f.d.Abandon)
	c.Create = true
	var err error
	if f.l, err = f.d.Open(Name{"t", 0}, testID, c); err != nil {
		t.Fatal(err)
	}
	return f
}

func (f *fullDisk) append(size int) error {
	_, err := f.l.Append(testBatch(1, simNow, size), Append{})
	return err
}

func (f *fullDisk) wantEvents(t *testing.T, when string, want ...bool) {
	t.Helper()
	f.mu.Lock()
	defer f.mu.Unlock()
	if !slices.Equal(f.events, want) {
		t.Errorf("%s it was told %v, want %v", when, f.events, want)
	}
}

// A disk without space for a large append may have some for small ones. The directory refuses these
// too, until there is space for half a segment.
func TestFullDiskStaysFull(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := newFullDisk(t, LogConfig{SegmentBytes: 100_000}.WithDefaults())
		for range 20 {
			if err := f.append(50_000); err != nil {
				t.Fatal(err)
			}
		}
		time.Sleep(watchEvery + time.Millisecond) // the watcher has measured the free space
		f.Limit(5000)
		for range 50 {
			if err := f.append(8000); !errors.Is(err, ErrNoSpace) {
				t.Fatalf("a large append: %v", err)
			}
			if err := f.append(10); !errors.Is(err, ErrNoSpace) {
				t.Fatalf("a small one: %v", err)
			}
		}
		f.Limit(49_999)
		if err := f.append(10); !errors.Is(err, ErrNoSpace) || !f.d.Full() {
			t.Fatalf("with little room: %v", err)
		}
		if u, err := f.d.Usage(); err != nil || u.Free != 0 || u.Total == 0 {
			t.Errorf("a full directory shows %+v, %v", u, err)
		}
		f.wantEvents(t, "while it was full", true)
		f.Limit(50_000)
		if err := f.append(8000); err != nil || f.d.Full() {
			t.Fatalf("with room: %v", err)
		}
		f.wantEvents(t, "in the end", true, false)
	})
}

// A directory finds free space without an append. If the disk has free bytes but cannot allocate
// them (a quota, no inodes), the directory stays full.
func TestFullDiskHasSpaceAgain(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := newFullDisk(t, LogConfig{SegmentBytes: 100_000}.WithDefaults())
		f.Limit(0)
		if err := f.append(10); !errors.Is(err, ErrNoSpace) {
			t.Fatal(err)
		}
		lift := f.Add(vfs.Rule{Ops: vfs.OpCreate | vfs.OpPreallocate, Path: spaceProbeName, Err: syscall.EDQUOT})
		f.Limit(-1)
		time.Sleep(5 * time.Second)
		if !f.d.Full() {
			t.Error("a quota that is used up counts as room")
		}
		lift()
		time.Sleep(2 * time.Second)
		if f.d.Full() {
			t.Error("the room was not found")
		}
		f.wantEvents(t, "in the end", true, false)
		if _, err := f.Stat("/data/" + spaceProbeName); err == nil {
			t.Error("the file that takes the room is still there")
		}
		f.d.Abandon()
	})
}
