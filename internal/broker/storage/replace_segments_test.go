// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"errors"
	"fmt"
	"testing"

	"gregor/internal/base/vfs"
	"gregor/internal/protocol/batch"
)

// TestReplace replaces segments by cleaned ones; after a crash at any call there are either the old
// ones or the new one.
func TestReplace(t *testing.T) {
	t.Parallel()
	c := LogConfig{Create: true, Compact: true, Durable: true, SegmentBytes: 600, FileDeleteDelay: -1}.WithDefaults()
	for i := int64(1); ; i++ {
		mem := vfs.NewMem()
		d, l := openOne(t, mem, c)
		for range 9 {
			appendAt(t, l, simNow, 1)
		}
		if err := l.Flush(); err != nil {
			t.Fatal(err)
		}
		wantBases(t, l, 0, 3, 6)
		d.Abandon()
		f := vfs.NewFaulty(mem)
		d, l = openOne(t, f, c)
		d.sealAll()
		before := f.Calls()
		f.FailCall(i, vfs.AnyChange, errors.New("crash"), true)
		err := compactSome(l)
		done := f.Calls()-before < i
		clone := mem.CrashClone(func(n int64) int64 { return (i * 7) % n })
		f.Clear()
		d.Abandon()
		d, l = openOne(t, clone, c)
		if l.End() != 9 {
			t.Fatalf("call %d (%v): end %d", i, err, l.End())
		}
		var got []int64
		for at := l.Start(); at < 9; {
			s, err := l.Read(at, 9, 1, true)
			if err != nil || s.N == 0 {
				t.Fatalf("call %d: read %d: %d, %v", i, at, s.N, err)
			}
			got = append(got, s.First)
			at = s.Next
			s.Release()
		}
		old, cleaned := "[0 1 2 3 4 5 6 7 8]", "[0 4 6 7 8]"
		if g := fmt.Sprint(got); g != cleaned && (g != old || err == nil) {
			t.Fatalf("call %d (%v): offsets %v", i, err, got)
		}
		if err := d.Close(); err != nil {
			t.Fatal(err)
		}
		if err == nil && done {
			break
		}
		if i > 200 {
			t.Fatal("no end")
		}
	}
}

// compactSome keeps offsets 0 and 4 of the segments at 0 and 3.
func compactSome(l *Log) error {
	c, err := l.NewCleaned(0)
	if err != nil {
		return err
	}
	for _, base := range []int64{0, 3} {
		f, n, release, err := l.OpenSegment(base)
		if err != nil {
			return err
		}
		b := make([]byte, n)
		_, err = f.ReadAt(b, 0)
		release()
		if err != nil {
			return err
		}
		for len(b) > 0 {
			v, rest, err := batch.Next(b)
			if err != nil {
				return err
			}
			if o := v.BaseOffset(); o == 0 || o == 4 {
				if err := c.Append(v); err != nil {
					return err
				}
			}
			b = rest
		}
	}
	return l.Replace([]int64{0, 3}, c)
}

// TestCleanedSegmentHasOwnIndex: after compaction the cached index of the old segment is not used
// for the new one.
func TestCleanedSegmentHasOwnIndex(t *testing.T) {
	t.Parallel()
	d := openTestDir(t, vfs.NewMem(), "/data", Events{Rebuilt: func(path, reason string) { t.Errorf("rebuilt %s: %s", path, reason) }})
	l, err := d.Open(Name{"t", 0}, testID, LogConfig{
		Create: true, Durable: true, Compact: true, SegmentBytes: 600, IndexInterval: 10,
	}.WithDefaults())
	if err != nil {
		t.Fatal(err)
	}
	for range 9 {
		appendAt(t, l, simNow, 1)
	}
	if err := l.Flush(); err != nil {
		t.Fatal(err)
	}
	d.sealAll()
	for range 2 {
		r, err := l.Read(2, 5, 1000, true)
		if err != nil {
			t.Fatal(err)
		}
		r.Release()
		if bases(t, l)[1] == 3 {
			if err := compactSome(l); err != nil {
				t.Fatal(err)
			}
		}
	}
	if err := d.Close(); err != nil {
		t.Fatal(err)
	}
}
