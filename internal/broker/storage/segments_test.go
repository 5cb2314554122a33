// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/base/vfs"
)

// openOne opens a directory in memory with one log.
func openOne(t testing.TB, fsys vfs.FS, c LogConfig) (*Dir, *Log) {
	t.Helper()
	d := openTestDir(t, fsys, "/data", Events{})
	c.Create = true
	l, err := d.Open(Name{"t", 0}, testID, c)
	if err != nil {
		t.Fatal(err)
	}
	return d, l
}

func appendAt(t testing.TB, l *Log, ts int64, n int) {
	t.Helper()
	if _, err := l.Append(testBatch(n, ts, 100), Append{}); err != nil {
		t.Fatal(err)
	}
}

func bases(t testing.TB, l *Log) []int64 {
	t.Helper()
	infos, err := l.Segments()
	if err != nil {
		t.Fatal(err)
	}
	var bs []int64
	for _, s := range infos {
		bs = append(bs, s.Base)
	}
	return bs
}

func wantBases(t testing.TB, l *Log, want ...int64) {
	t.Helper()
	if got := bases(t, l); fmt.Sprint(got) != fmt.Sprint(want) {
		t.Fatalf("segments at %v, want %v", got, want)
	}
}

// TestRoll: by size, by the records' timestamps, and by the wall clock only if there are no
// timestamps.
func TestRoll(t *testing.T) {
	t.Parallel()
	_, l := openOne(t, vfs.NewMem(), LogConfig{SegmentBytes: 500, SegmentAge: time.Hour}.WithDefaults())
	hour := time.Hour.Milliseconds()
	appendAt(t, l, simNow, 1)
	appendAt(t, l, simNow+hour, 1) // exactly one hour: not more than
	wantBases(t, l, 0)
	appendAt(t, l, simNow+hour+1, 1)
	wantBases(t, l, 0, 2)
	appendAt(t, l, simNow, 1) // older records do not roll
	wantBases(t, l, 0, 2)
	appendAt(t, l, simNow, 3) // does not fit any more
	wantBases(t, l, 0, 2, 4)
	if _, err := l.Append(testBatch(5, simNow, 100), Append{}); !errors.Is(err, ErrRecordListTooLarge) {
		t.Fatalf("a batch larger than a segment: %v", err)
	}
	l.Configure(LogConfig{SegmentBytes: 5000, SegmentAge: -1}.WithDefaults())
	appendAt(t, l, simNow+100*hour, 5)
	wantBases(t, l, 0, 2, 4)
}

// TestOffsetForTimestamp finds offsets by timestamp, also across segments and restarts.
func TestOffsetForTimestamp(t *testing.T) {
	t.Parallel()
	mem := vfs.NewMem()
	d, l := openOne(t, mem, LogConfig{SegmentBytes: 2000, IndexInterval: 300, SegmentAge: -1}.WithDefaults())
	for i := range int64(50) {
		appendAt(t, l, 1000+10*i, 3) // 1000 1001 1002, 1010 1011 1012, ...
	}
	appendAt(t, l, 1200, 1) // late: not the largest
	check := func() {
		t.Helper()
		for _, c := range []struct{ ts, want int64 }{{0, 0}, {1000, 0}, {1001, 1}, {1003, 3}, {1010, 3}, {1255, 78}, {1492, 149}} {
			a, ok, err := l.OffsetForTimestamp(c.ts)
			if err != nil || !ok || a.Offset != c.want || a.Timestamp < c.ts {
				t.Fatalf("%d: %+v %v %v, want %d", c.ts, a, ok, err, c.want)
			}
		}
		if a, ok, err := l.OffsetForTimestamp(1493); ok || err != nil {
			t.Fatalf("beyond the last: %+v %v", a, err)
		}
		if a, ok, err := l.MaxTimestamp(); !ok || err != nil || a.Offset != 149 || a.Timestamp != 1492 {
			t.Fatalf("maximum: %+v %v %v", a, ok, err)
		}
	}
	check()
	if err := d.Close(); err != nil {
		t.Fatal(err)
	}
	d, l = openOne(t, mem, LogConfig{SegmentBytes: 2000, IndexInterval: 300}.WithDefaults())
	check()
	d.Abandon()
	_, l = openOne(t, mem, LogConfig{SegmentBytes: 2000, IndexInterval: 300}.WithDefaults())
	check()
}

// TestManyUnopenedLogs: a thousand cleanly closed logs open without reading their directories,
// return their offsets, and keep no file open while idle.
func TestManyUnopenedLogs(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const n = 1000
		mem := vfs.NewMem()
		d := openTestDir(t, mem, "/data", Events{})
		open := func(fsys vfs.FS) []*Log {
			logs := make([]*Log, n)
			for i := range logs {
				id := testID
				id[0], id[1] = byte(i), byte(i>>8)
				var err error
				if logs[i], err = d.Open(Name{"many", int32(i)}, id, LogConfig{Create: true, Durable: true}.WithDefaults()); err != nil {
					t.Fatal(err)
				}
			}
			return logs
		}
		for i, l := range open(mem) {
			appendAt(t, l, simNow, 1+i%3)
			l.SetHighWatermark(1)
		}
		if err := d.Close(); err != nil {
			t.Fatal(err)
		}
		f := vfs.NewFaulty(mem)
		var touched atomic.Int64
		f.Trace(func(c vfs.Call) {
			if strings.Contains(c.Path, "many-") {
				touched.Add(1)
			}
		})
		d = openTestDir(t, f, "/data", Events{})
		logs := open(f)
		for i, l := range logs {
			if l.End() != int64(1+i%3) || l.Flushed() != l.End() || l.HighWatermark() != 1 || l.Size() == 0 {
				t.Fatalf("log %d: end %d, hw %d", i, l.End(), l.HighWatermark())
			}
		}
		if n := touched.Load(); n != 0 {
			t.Fatalf("%d file calls to open logs that sleep", n)
		}
		readAll(t, logs[5], 0, logs[5].End())
		appendAt(t, logs[6], simNow, 1)
		if n := touched.Load(); n > 38 {
			t.Fatalf("%d file calls to read one log and write another", n)
		}
		if d.OpenFiles() == 0 {
			t.Fatal("a log in use has its file open")
		}
		time.Sleep(time.Minute) // virtual time
		synctest.Wait()
		if open := d.OpenFiles(); open != 0 {
			t.Fatalf("%d files open for idle logs", open)
		}
		if err := d.Close(); err != nil {
			t.Fatal(err)
		}
		d = openTestDir(t, mem, "/data", Events{})
		if got := open(mem)[6].End(); got != 2 {
			t.Fatalf("end %d after the second stop", got)
		}
		if err := d.Close(); err != nil {
			t.Fatal(err)
		}
	})
}

// TestLostEndAfterPowerCut: a killed process loses nothing; a power cut, or an unmount, may lose
// records.
func TestLostEndAfterPowerCut(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		was, is string
		lost    bool
	}{
		{"boot-1 ext4 7", "boot-1 ext4 7", false},
		{"boot-1 ext4 7", "boot-2 ext4 7", true},
		{"boot-1 ext4 7", "boot-1 ext4 8", true}, // unmounted and mounted again
		{"boot-1 ext4 7", "boot-1 ext4 77", true},
		{"boot-1 ext4 77", "boot-1 ext4 7", true},
		{"", "", true}, {"", "boot-1 ext4 7", true}, {"boot-1 ext4 7", "", true},
	} {
		mem := vfs.NewMem()
		mem.SetCacheID(c.was)
		d, l := openOne(t, mem, LogConfig{Durable: true}.WithDefaults())
		d.NoteBoot()
		appendAt(t, l, simNow, 1)
		d.Abandon()
		mem.SetCacheID(c.is)
		if c.lost { // a start that was killed before NoteBoot does not change the result
			d, _ = openOne(t, mem, LogConfig{Durable: true}.WithDefaults())
			d.Abandon()
		}
		d, l = openOne(t, mem, LogConfig{Durable: true}.WithDefaults())
		if r := l.Recovery(); r.LostEnd != c.lost || r.End != 1 {
			t.Errorf("%+v: %+v", c, r)
		}
		if err := d.Close(); err != nil {
			t.Fatal(err)
		}
	}
}

// TestFirstSegmentIsDurable: a power cut at the first roll, before the first commit, may remove
// data, but not the first segment file alone: the log would begin with the second one.
func TestFirstSegmentIsDurable(t *testing.T) {
	t.Parallel()
	mem := vfs.NewMem()
	random := rand.New(rand.NewPCG(1, 2))
	var clones []*vfs.Mem
	d := openTestDir(t, mem, "/data", Events{Rolled: func(*Log, int64) {
		for range 100 {
			clones = append(clones, mem.CrashClone(random.Int64N))
		}
	}})
	l, err := d.Open(Name{"t", 0}, testID, LogConfig{Create: true, SegmentBytes: 1500}.WithDefaults())
	if err != nil {
		t.Fatal(err)
	}
	for len(clones) == 0 {
		if _, err := l.Append(testBatch(2, simNow, 60), Append{LeaderEpoch: 1}); err != nil {
			t.Fatal(err)
		}
	}
	d.Abandon()
	kept := 0
	for _, c := range clones {
		d := openTestDir(t, c, "/data", Events{})
		l, err := d.Open(Name{"t", 0}, testID, LogConfig{Create: true, SegmentBytes: 1500}.WithDefaults())
		if err != nil {
			t.Fatal(err)
		}
		if l.Start() != 0 {
			t.Fatalf("the log begins at %d", l.Start())
		}
		if l.End() > 0 {
			kept++
		}
		d.Abandon()
	}
	if kept == 0 {
		t.Fatal("no clone kept anything, so the test sees nothing")
	}
}

// TestTopicIDIsDurable: whether the first segment is sealed before the log's first commit or after
// it, a log with committed records has its topic id after a power cut. Without it, the older of two
// logs with one name would count.
func TestTopicIDIsDurable(t *testing.T) {
	t.Parallel()
	for _, sealFirst := range []bool{true, false} {
		mem := vfs.NewMem()
		d, l := openOne(t, mem, LogConfig{SegmentBytes: 600}.WithDefaults())
		for range 4 { // three to a segment
			appendAt(t, l, simNow, 1)
		}
		if sealFirst {
			d.sealAll()
		}
		if err := l.Flush(); err != nil {
			t.Fatal(err)
		}
		clone := mem.CrashClone(func(int64) int64 { return 0 }) // what is not durable is lost
		d.Abandon()
		d = openTestDir(t, clone, "/data", Events{})
		if id, err := d.TopicID(Name{"t", 0}); err != nil || id != testID {
			t.Errorf("sealed first %t: the id is %x, %v", sealFirst, id, err)
		}
		d.Abandon()
	}
}
