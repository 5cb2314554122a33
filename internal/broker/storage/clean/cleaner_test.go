// SPDX-License-Identifier: Apache-2.0

package clean

// Goal: the Cleaner cleans logs in the right order and at the right time, stops when it is paused,
// and keeps its checkpoints. Method: real logs in memory, in a synctest bubble.

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/base/vfs"
	"gregor/internal/broker/storage"
	"gregor/internal/protocol/batch"
	"gregor/internal/testing/assert"
)

// fill appends n batches of one record with few keys, and seals the segment.
func fill(t *testing.T, l *storage.Log, n int) {
	t.Helper()
	b := batch.NewBuilder(batch.None)
	for i := range n {
		b.Reset()
		b.Append(time.Now().UnixMilli(), []byte(fmt.Sprint("key-", i%7)), make([]byte, 100))
		v, err := b.Bytes()
		if err != nil {
			t.Fatal(err)
		}
		if _, err := l.Append(v, storage.Append{}); err != nil {
			t.Fatal(err)
		}
	}
	if err := l.Roll(); err != nil {
		t.Fatal(err)
	}
	l.SetHighWatermark(l.End())
	synctest.Wait() // the log seals the segment on its own goroutine
}

type cleanerTest struct {
	dir     *storage.Dir
	logs    []*storage.Log
	cleaner *Cleaner
	mu      sync.Mutex // guards what follows
	order   []storage.Name
	failed  []error
	resets  []string
}

// newCleanerTest opens n empty compacted logs and a Cleaner for them.
func newCleanerTest(t *testing.T, fsys vfs.FS, n int, cfg storage.LogConfig, limiter Limiter) *cleanerTest {
	t.Helper()
	d, err := storage.OpenDir(storage.DirConfig{FS: fsys, Path: "d", NodeID: 1, ClusterID: "c", WatchInterval: 10 * time.Minute,
		IdleClose: 1000 * time.Hour, CheckpointInterval: 1000 * time.Hour, RetentionInterval: -1})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(d.Abandon)
	b := &cleanerTest{dir: d}
	cfg.Create, cfg.Compact, cfg.FileDeleteDelay = true, true, -1
	for p := range n {
		id := topicID
		id[0] = byte(p)
		l, err := d.Open(storage.Name{Topic: "t", Partition: int32(p)}, id, cfg)
		if err != nil {
			t.Fatal(err)
		}
		b.logs = append(b.logs, l)
	}
	b.cleaner = New(Config{FS: fsys, Limiter: limiter, MapBytes: 1 << 16, BufferBytes: 1000,
		Logs: func() []Log {
			var out []Log
			for _, l := range b.logs {
				out = append(out, WrapLog(l))
			}
			return out
		},
		Events: Events{
			Cleaned: func(l Log, _ Stats) {
				b.mu.Lock()
				defer b.mu.Unlock()
				b.order = append(b.order, l.Name())
			},
			Failed: func(_ Log, err error) { b.failed = append(b.failed, err) },
			Reset:  func(_ string, n storage.Name, reason string) { b.resets = append(b.resets, n.String()+": "+reason) },
		}})
	return b
}

func (b *cleanerTest) point(t *testing.T, p int) int64 {
	t.Helper()
	raw, err := vfs.ReadFile(b.cleaner.cfg.FS, "d/"+CheckpointName)
	if err != nil {
		t.Fatal(err)
	}
	points, err := parseCheckpoint(raw)
	if err != nil {
		t.Fatal(err)
	}
	if o, ok := points[b.logs[p].Name()]; ok {
		return o
	}
	return -1
}

func TestDirtiestLogFirst(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := newCleanerTest(t, vfs.NewMem(), 3, storage.LogConfig{MinDirtyRatio: 0.3}.WithDefaults(), nil)
		w := b.cleaner.NewWorker()
		for _, l := range b.logs {
			fill(t, l, 200)
		}
		for w.Step(context.Background()) {
		}
		if len(b.order) != 3 {
			t.Fatalf("%v", b.order)
		}
		for p, l := range b.logs {
			if got := b.point(t, p); got != l.End() {
				t.Fatalf("log %d: clean to %d of %d", p, got, l.End())
			}
		}
		// 7 records are left in each, about 1200 bytes.
		b.order = nil
		fill(t, b.logs[0], 8)
		fill(t, b.logs[1], 1) // dirty, but not enough
		fill(t, b.logs[2], 30)
		for w.Step(context.Background()) {
		}
		if fmt.Sprint(b.order) != "[t-2 t-0]" {
			t.Fatalf("%v", b.order)
		}
	})
}

// interruptedLog runs a function when a worker looks at the log's segments.
type interruptedLog struct {
	Log
	interrupt func()
}

func (l *interruptedLog) Segments() ([]storage.SegmentInfo, error) {
	l.interrupt()
	return l.Log.Segments()
}

// Another worker, or a move between directories, can take the dirtiest log during a worker's search.
func TestTheNextLogIsCleanedIfTheDirtiestIsTakenMeanwhile(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := newCleanerTest(t, vfs.NewMem(), 3, storage.LogConfig{}.WithDefaults(), nil)
		fill(t, b.logs[2], 20)
		b.cleaner.NewWorker().Step(t.Context()) // The third log now has nothing to clean.
		b.order = nil

		fill(t, b.logs[0], 20)
		fill(t, b.logs[1], 20)
		logs := b.cleaner.cfg.Logs()
		logs[1] = &interruptedLog{logs[1], func() { b.cleaner.busy[keyOf(logs[0])] = &task{} }}
		b.cleaner.cfg.Logs = func() []Log { return logs }

		b.cleaner.NewWorker().Step(t.Context())
		if fmt.Sprint(b.order) != "[t-1]" {
			t.Errorf("cleaned logs: got %v, want [t-1]", b.order)
		}
	})
}

func TestCompactionLags(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := newCleanerTest(t, vfs.NewMem(), 1, storage.LogConfig{
			MinDirtyRatio:    0.99,
			MinCompactionLag: time.Hour,
			MaxCompactionLag: 3 * time.Hour,
		}.WithDefaults(), nil)
		w := b.cleaner.NewWorker()
		fill(t, b.logs[0], 50)
		if w.Step(context.Background()) {
			t.Fatal("cleaned what is too young")
		}
		time.Sleep(time.Hour + time.Millisecond)
		if !w.Step(context.Background()) {
			t.Fatal("not cleaned")
		}
		fill(t, b.logs[0], 3)
		time.Sleep(2 * time.Hour)
		if w.Step(context.Background()) {
			t.Fatal("cleaned what is not dirty enough")
		}
		time.Sleep(time.Hour + time.Millisecond)
		if !w.Step(context.Background()) {
			t.Fatal("not cleaned though late")
		}
	})
}

// slowLimiter permits one buffer a minute.
type slowLimiter struct{ waits atomic.Int64 }

func (s *slowLimiter) Wait(ctx context.Context, n int) error {
	s.waits.Add(1)
	select {
	case <-time.After(time.Minute):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

func TestPauseCancelsCleaning(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := &slowLimiter{}
		b := newCleanerTest(t, vfs.NewMem(), 1, storage.LogConfig{}.WithDefaults(), s)
		l := b.logs[0]
		fill(t, l, 500)
		ctx, cancel := context.WithCancel(context.Background())
		done := make(chan struct{})
		go func() { b.cleaner.Run(ctx); close(done) }()
		time.Sleep(2 * time.Minute)
		b.cleaner.Pause("d", l.Name())
		waits := s.waits.Load()
		if waits == 0 || len(b.order) != 0 {
			t.Fatalf("was not cleaning: %d waits, %v", waits, b.order)
		}
		if err := l.TruncateTo(100); err != nil {
			t.Fatal(err)
		}
		time.Sleep(10 * time.Hour)
		if s.waits.Load() != waits {
			t.Fatal("cleaned while paused")
		}
		fill(t, l, 500)
		b.cleaner.Resume("d", l.Name())
		time.Sleep(24 * time.Hour)
		if len(b.order) != 1 || b.failed != nil {
			t.Fatalf("%v %v", b.order, b.failed)
		}
		cancel()
		<-done
	})
}

// A log that is truncated during a cleaning cancels the cleaning; the log stays cleanable.
func TestTruncateWithoutPause(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := newCleanerTest(t, vfs.NewMem(), 1, storage.LogConfig{SegmentBytes: 3000}.WithDefaults(), &slowLimiter{})
		l := b.logs[0]
		fill(t, l, 100)
		done := make(chan bool)
		w := b.cleaner.NewWorker()
		go func() { done <- w.Step(context.Background()) }()
		time.Sleep(time.Minute)
		if err := l.TruncateFully(1000); err != nil {
			t.Fatal(err)
		}
		if <-done || b.failed != nil || l.Start() != 1000 || l.End() != 1000 {
			t.Fatalf("%v, [%d, %d)", b.failed, l.Start(), l.End())
		}
		b.noCleaned(t)
	})
}

// Keys read from records that are then truncated must not delete older records, whenever the
// truncation happens.
func TestTruncateWhileReadingKeys(t *testing.T) {
	t.Parallel()
	stopped := 0
	for minutes := time.Duration(1); minutes < 90; minutes += 4 {
		synctest.Test(t, func(t *testing.T) {
			b := newCleanerTest(t, vfs.NewMem(), 1, storage.LogConfig{SegmentBytes: 3000}.WithDefaults(), &slowLimiter{})
			l := b.logs[0]
			fill(t, l, 200)
			done := make(chan bool)
			w := b.cleaner.NewWorker()
			go func() { done <- w.Step(context.Background()) }()
			time.Sleep(minutes * time.Minute)
			// The last record of each key is at 193 or above.
			if err := l.TruncateTo(190); err != nil {
				t.Fatal(err)
			}
			cleaned := <-done
			if b.failed != nil {
				t.Fatal(b.failed)
			}
			b.noCleaned(t)
			if cleaned {
				return // the cleaning was complete before
			}
			stopped++
			keys := map[string]bool{}
			for _, v := range batches(t, l) {
				if err := v.Each(nil, func(r batch.Record) error { keys[string(r.Key)] = true; return nil }); err != nil {
					t.Fatal(err)
				}
			}
			if minutes <= 60 && len(keys) != 7 { // later, groups had been replaced before the truncation
				t.Fatalf("cut after %d minutes: %v", minutes, keys)
			}
		})
	}
	if stopped < 10 {
		t.Fatalf("only %d cuts came in time", stopped)
	}
}

// A log truncated below its checkpoint is dirty from there, even if Truncated is not called.
func TestTruncateBelowCheckpoint(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := newCleanerTest(t, vfs.NewMem(), 1, storage.LogConfig{MinDirtyRatio: 0.3}.WithDefaults(), nil)
		l := b.logs[0]
		w := b.cleaner.NewWorker()
		fill(t, l, 100)
		if !w.Step(context.Background()) || b.point(t, 0) != 100 {
			t.Fatal("not cleaned")
		}
		if err := l.TruncateTo(50); err != nil {
			t.Fatal(err)
		}
		fill(t, l, 100) // beyond the checkpoint again, with 50 to 100 new
		for w.Step(context.Background()) {
		}
		n := 0
		for _, v := range batches(t, l) {
			n += int(v.Count())
		}
		if n != 7 || b.point(t, 0) != l.End() {
			t.Fatalf("%d records, clean to %d of %d", n, b.point(t, 0), l.End())
		}
	})
}

// noCleaned fails if a cleaning has left files behind.
func (b *cleanerTest) noCleaned(t *testing.T) {
	t.Helper()
	entries, err := b.cleaner.cfg.FS.List("d/t-0")
	if err != nil {
		t.Fatal(err)
	}
	for _, e := range entries {
		if strings.Contains(e.Name(), ".cleaned") || strings.Contains(e.Name(), ".swap") {
			t.Errorf("left behind: %s", e.Name())
		}
	}
}

func TestCheckpoints(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		mem := vfs.NewMem()
		b := newCleanerTest(t, mem, 2, storage.LogConfig{}.WithDefaults(), nil)
		w := b.cleaner.NewWorker()
		fill(t, b.logs[0], 100)
		for w.Step(context.Background()) {
		}
		name := b.logs[0].Name()
		check := func(err error) {
			t.Helper()
			if err != nil {
				t.Fatal(err)
			}
		}
		check(b.cleaner.Truncated("d", name, 150))
		if got := b.point(t, 0); got != 100 {
			t.Fatal(got)
		}
		check(b.cleaner.Truncated("d", name, 60))
		if got := b.point(t, 0); got != 60 {
			t.Fatal(got)
		}
		check(mem.MkdirAll("e"))
		check(b.cleaner.Moved(name, "d", "e"))
		raw, err := vfs.ReadFile(mem, "e/"+CheckpointName)
		check(err)
		if string(raw) != "0\n1\nt 0 60\n" || b.point(t, 0) != -1 {
			t.Fatalf("%q", raw)
		}
		check(b.cleaner.Moved(name, "d", "e")) // A log that was never cleaned does not get the checkpoint of an earlier one.
		if got := b.cleaner.Checkpoint("e", name); got != -1 {
			t.Fatalf("the checkpoint of the second log is %d, want none", got)
		}
		check(b.cleaner.checkpoints.set("e", name, 60))
		check(b.cleaner.Deleted("e", name))
		raw, err = vfs.ReadFile(mem, "e/"+CheckpointName)
		check(err)
		if string(raw) != "0\n0\n" {
			t.Fatalf("%q", raw)
		}

		// A damaged file is reported and ignored.
		check(mem.Remove("d/" + CheckpointName))
		check(vfs.WriteFileAtomic(mem, "d/"+CheckpointName, []byte("what")))
		c := New(b.cleaner.cfg)
		fill(t, b.logs[0], 100)
		if !c.NewWorker().Step(context.Background()) || len(b.resets) != 1 {
			t.Fatalf("%v", b.resets)
		}
		// So is an offset beyond the end.
		check(vfs.WriteFileAtomic(mem, "d/"+CheckpointName, []byte("0\n1\nt 0 5000\n")))
		c = New(b.cleaner.cfg)
		for c.NewWorker().Step(context.Background()) {
		}
		if len(b.resets) != 2 || b.point(t, 0) != 200 {
			t.Fatalf("%v, %d", b.resets, b.point(t, 0))
		}
	})
}

// A damaged segment is reported and stays unchanged. It is cleaned once it is repaired.
func TestDamagedLog(t *testing.T) {
	t.Parallel()
	for place, at := range map[string]int{"a record": 100, "a base offset": 6} {
		synctest.Test(t, func(t *testing.T) {
			const path, batches, damaged = "d/t-0/00000000000000000000.log", 100, 17
			mem := vfs.NewMem()
			b := newCleanerTest(t, mem, 1, storage.LogConfig{}.WithDefaults(), nil)
			l := b.logs[0]
			fill(t, l, batches)
			content, err := vfs.ReadFile(mem, path)
			if err != nil {
				t.Fatal(err)
			}
			size := len(content) / batches
			good := slices.Clone(content[damaged*size:][:size])
			content[damaged*size+at] ^= 1
			f, err := mem.OpenRW(path)
			if err != nil {
				t.Fatal(err)
			}
			if _, err := f.WriteAt(content, 0); err != nil {
				t.Fatal(err)
			}
			w := b.cleaner.NewWorker()
			for range 5 {
				w.Step(t.Context())
			}
			if after, err := vfs.ReadFile(mem, path); err != nil || !slices.Equal(after, content) {
				t.Fatalf("%s: the damaged segment was changed (%v)", place, err)
			}
			if !l.Damaged() || len(b.failed) > 0 {
				t.Fatalf("%s: reported = %t, failures = %v; want a report and no failure", place, l.Damaged(), b.failed)
			}
			fill := func(_ storage.Hole, add func(batch.View) error) (bool, error) { return true, add(good) }
			if filled, err := l.Repair(0, fill); len(filled) != 1 {
				t.Fatalf("%s: repair = %v, %v; want one hole", place, filled, err)
			}
			w.Step(t.Context())
			if want := int64(7 * size); l.Size() > want {
				t.Errorf("%s: the repaired log has %d bytes, want at most %d for its seven keys", place, l.Size(), want)
			}
		})
	}
}

func TestFailedLogIsCleanedOnlyAfterRetry(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := newCleanerTest(t, vfs.NewMem(), 1, storage.LogConfig{}.WithDefaults(), nil)
		fill(t, b.logs[0], 100)
		b.cleaner.fail(WrapLog(b.logs[0]), errors.New("unreadable"))
		w := b.cleaner.NewWorker()
		if w.Step(t.Context()) || len(b.cleaner.Uncleanable("d")) != 1 {
			t.Fatalf("a failed log was cleaned; uncleanable = %v", b.cleaner.Uncleanable("d"))
		}
		b.cleaner.Retry("d", b.logs[0].Name())
		if !w.Step(t.Context()) || len(b.cleaner.Uncleanable("d")) != 0 {
			t.Errorf("the log was not cleaned after Retry; uncleanable = %v", b.cleaner.Uncleanable("d"))
		}
	})
}

// logOnFullDisk is a log that cannot be opened, because its recovery needs space.
type logOnFullDisk struct{ Log }

func (logOnFullDisk) Segments() ([]storage.SegmentInfo, error) {
	return nil, errors.Join(storage.ErrNoSpace, syscall.ENOSPC)
}

func TestALogThatWaitsForSpaceIsCleanedAfterwards(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := newCleanerTest(t, vfs.NewMem(), 1, storage.LogConfig{}.WithDefaults(), nil)
		fill(t, b.logs[0], 100)
		w, logs := b.cleaner.NewWorker(), b.cleaner.cfg.Logs

		b.cleaner.cfg.Logs = func() []Log { return []Log{logOnFullDisk{logs()[0]}} }
		assert.Equal(t, "cleaned on the full disk", w.Step(t.Context()), false)
		b.cleaner.cfg.Logs = logs
		assert.Equal(t, "cleaned afterwards", w.Step(t.Context()), true)
	})
}

func TestAFailureLastsUntilTheLogIsCleanedOrGone(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := newCleanerTest(t, vfs.NewMem(), 1, storage.LogConfig{}.WithDefaults(), nil)
		fill(t, b.logs[0], 100)
		w := b.cleaner.NewWorker()
		uncleanable := func() int { return len(b.cleaner.Uncleanable("d")) }

		b.cleaner.fail(WrapLog(b.logs[0]), errNoMemory)
		assert.Equal(t, "cleaned during the pause", w.Step(t.Context()), false)
		time.Sleep(memoryRetry + time.Second)
		assert.Equal(t, "uncleanable logs after the pause", uncleanable(), 1)

		best, task, picked := b.cleaner.pickLog(t.Context())
		assert.Equal(t, "tried after the pause", picked, true)
		assert.Equal(t, "uncleanable logs during the attempt", uncleanable(), 1)
		b.cleaner.finish(best.log, task, Stats{}, errStopped)
		assert.Equal(t, "uncleanable logs after a cancelled attempt", uncleanable(), 1)

		assert.Equal(t, "cleaned by the next attempt", w.Step(t.Context()), true)
		assert.Equal(t, "uncleanable logs after a success", uncleanable(), 0)

		b.cleaner.fail(WrapLog(b.logs[0]), errors.New("unreadable"))
		b.cleaner.cfg.Logs = func() []Log { return nil }
		w.Step(t.Context())
		assert.Equal(t, "uncleanable logs after the deletion", uncleanable(), 0)
	})
}

func TestTwoWorkers(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := newCleanerTest(t, vfs.NewMem(), 2, storage.LogConfig{}.WithDefaults(), &slowLimiter{})
		for _, l := range b.logs {
			fill(t, l, 100)
		}
		began := time.Now()
		one, two := b.cleaner.NewWorker(), b.cleaner.NewWorker()
		done := make(chan bool)
		go func() { done <- one.Step(context.Background()) }()
		go func() { done <- two.Step(context.Background()) }()
		if first, second := <-done, <-done; !first || !second {
			t.Fatal("nothing to do")
		}
		together := time.Since(began)
		slices.SortFunc(b.order, func(x, y storage.Name) int { return int(x.Partition - y.Partition) })
		if fmt.Sprint(b.order) != "[t-0 t-1]" {
			t.Fatalf("%v", b.order)
		}
		fill(t, b.logs[0], 100)
		began = time.Now()
		if !one.Step(context.Background()) {
			t.Fatal("nothing to do")
		}
		if alone := time.Since(began); together > 2*alone {
			t.Fatalf("two together took %v, one alone %v", together, alone)
		}
	})
}

func FuzzCheckpoint(f *testing.F) {
	f.Add([]byte("0\n2\na 0 1\nb 3 44\n"))
	f.Add([]byte("0\n0\n"))
	f.Fuzz(func(t *testing.T, b []byte) {
		points, err := parseCheckpoint(b)
		if err != nil {
			return
		}
		again, err := parseCheckpoint(formatCheckpoint(points))
		if err != nil || !maps.Equal(points, again) {
			t.Fatalf("%v became %v, %v", points, again, err)
		}
	})
}
