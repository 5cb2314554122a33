// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/base/steady"
	"gregor/internal/base/vfs"
)

// TestRetention: by time, size and start offset, never above the high watermark; files are deleted
// after the delay.
func TestRetention(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		mem := vfs.NewMem()
		d, l := openOne(t, mem, LogConfig{
			SegmentBytes: 500, Delete: true, Retention: time.Hour, RetentionBytes: 700, SegmentAge: -1,
		}.WithDefaults())
		now := time.Now()
		for range 6 {
			appendAt(t, l, now.UnixMilli(), 2)
			if err := l.Roll(); err != nil {
				t.Fatal(err)
			}
		}
		wantBases(t, l, 0, 2, 4, 6, 8, 10, 12)
		retain := func(at time.Time, want int) {
			t.Helper()
			if n, err := l.Retain(steady.At(at)); err != nil || n != want {
				t.Fatalf("deleted %d (%v), want %d", n, err, want)
			}
		}
		retain(now, 0) // nothing is below the high watermark
		l.SetHighWatermark(3)
		retain(now, 1) // 6 x 275 bytes, 700 may stay, but offset 3 is committed only
		wantBases(t, l, 2, 4, 6, 8, 10, 12)
		if l.Start() != 2 {
			t.Fatalf("start %d", l.Start())
		}
		l.SetHighWatermark(12)
		retain(now, 2)
		wantBases(t, l, 6, 8, 10, 12)
		if err := l.IncrementStart(9); err != nil {
			t.Fatal(err)
		}
		retain(now, 1)
		wantBases(t, l, 8, 10, 12)
		if _, err := l.Read(8, 12, 100, true); err == nil {
			t.Fatal("read below the start")
		}
		// A reader keeps the segment that it has acquired.
		s, err := l.Read(9, 12, 1000, true)
		if err != nil || s.N == 0 {
			t.Fatal(err)
		}
		retain(now.Add(2*time.Hour), 2)
		wantBases(t, l, 12)
		if l.Start() != 12 || l.End() != 12 {
			t.Fatalf("[%d, %d)", l.Start(), l.End())
		}
		logs := func() (n int) {
			entries, err := mem.List("/data/t-0")
			if err != nil {
				t.Fatal(err)
			}
			for _, e := range entries {
				if strings.Contains(e.Name(), ".log") {
					n++
				}
			}
			return n
		}
		time.Sleep(59 * time.Second) // virtual time
		if n := logs(); n != 7 {
			t.Fatalf("%d log files before file.delete.delay.ms", n)
		}
		time.Sleep(2 * time.Second)
		synctest.Wait()
		if n := logs(); n != 2 {
			t.Fatalf("%d log files after it, one of them held by a reader", n)
		}
		b := make([]byte, s.N)
		if _, err := s.File.ReadAt(b, s.Off); err != nil {
			t.Fatal(err)
		}
		s.Release()
		if n := logs(); n != 1 {
			t.Fatalf("%d log files after the reader", n)
		}
		if err := d.Close(); err != nil {
			t.Fatal(err)
		}
	})
}

// TestRetentionBytesZero: with retention.bytes=0 every segment is deleted, also the active one,
// whatever its age. Without a limit none is.
func TestRetentionBytesZero(t *testing.T) {
	t.Parallel()
	for bytes, want := range map[int64]int{0: 3, -1: 0} {
		_, l := openOne(t, vfs.NewMem(), LogConfig{Delete: true, Retention: -1, RetentionBytes: bytes, FileDeleteDelay: -1}.WithDefaults())
		for range 3 {
			if err := l.Roll(); err != nil {
				t.Fatal(err)
			}
			appendAt(t, l, simNow, 1)
		}
		l.SetHighWatermark(3)
		if n, err := l.Retain(steady.At(time.UnixMilli(simNow))); err != nil || n != want {
			t.Errorf("retention.bytes=%d: deleted %d (%v), want %d", bytes, n, err, want)
		}
		if want > 0 {
			wantBases(t, l, 3)
		}
	}
}

// TestRetentionOfFutureTimestamps: records with timestamps ahead of the clock never expire, and the
// active segment is deleted when all its records are too old.
func TestRetentionOfFutureTimestamps(t *testing.T) {
	t.Parallel()
	_, l := openOne(t, vfs.NewMem(), LogConfig{Delete: true, Retention: time.Hour, RetentionBytes: -1, FileDeleteDelay: -1}.WithDefaults())
	appendAt(t, l, simNow+10*time.Hour.Milliseconds(), 1)
	l.SetHighWatermark(1)
	if n, err := l.Retain(steady.At(time.UnixMilli(simNow))); n != 0 || err != nil {
		t.Fatal(n, err)
	}
	if n, err := l.Retain(steady.At(time.UnixMilli(simNow).Add(12 * time.Hour))); n != 1 || err != nil {
		t.Fatal(n, err)
	}
	wantBases(t, l, 1)
	l.Configure(LogConfig{Compact: true, Retention: time.Hour}.WithDefaults())
	appendAt(t, l, simNow-100*time.Hour.Milliseconds(), 1)
	l.SetHighWatermark(2)
	if n, err := l.Retain(steady.At(time.UnixMilli(simNow))); n != 0 || err != nil {
		t.Fatal("a compacted log knows no age", n, err)
	}
}
