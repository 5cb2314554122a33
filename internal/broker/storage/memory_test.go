// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"bytes"
	"errors"
	"fmt"
	"path/filepath"
	"runtime"
	"sync/atomic"
	"testing"
	"time"

	"gregor/internal/base/memory"
	"gregor/internal/base/steady"
	"gregor/internal/base/vfs"
	"gregor/internal/broker/storage/producer"
	"gregor/internal/broker/storage/segment"
	"gregor/internal/protocol/batch"
	"gregor/internal/testing/assert"
)

// The tests of this file replace the budget of the process or measure its heap, so they are not parallel.

func useBudget(t *testing.T, limit int64) *memory.Budget {
	former, budget := memory.Process(), memory.New(limit)
	memory.SetProcess(budget)
	t.Cleanup(func() { memory.SetProcess(former) })
	return budget
}

func heapAfterCollection() int64 {
	var stats runtime.MemStats
	runtime.GC()
	runtime.GC() // The second empties the pools.
	runtime.ReadMemStats(&stats)
	return int64(stats.HeapAlloc)
}

// appendProducers appends one batch for each of the ids [from, upTo).
func appendProducers(t *testing.T, l *Log, from, upTo int64) {
	b := batch.NewBuilder(batch.None)
	for pid := from; pid < upTo; pid++ {
		b.Reset()
		b.SetProducer(pid, 0, 0)
		b.Append(time.Now().UnixMilli(), nil, nil)
		assert.Must(l.Append(assert.Must(b.Bytes()), Append{}))
	}
}

func TestALogThatDoesNotFitIsLeftClosed(t *testing.T) {
	const producers = 5000
	name, config := Name{"t", 0}, LogConfig{Create: true}.WithDefaults()
	for what, stop := range map[string]func(*Dir, *Log){
		"a kill":       func(d *Dir, _ *Log) { d.Abandon() },
		"a clean stop": func(d *Dir, _ *Log) { assert.NoError(t, d.Close()) },
		"a kill after snapshots": func(d *Dir, l *Log) {
			assert.NoError(t, l.Roll())
			appendProducers(t, l, producers, producers+1)
			assert.NoError(t, l.Roll())
			d.sealAll()
			assert.NoError(t, d.checkpoints.write())
			d.Abandon()
		},
	} {
		budget, disk := useBudget(t, 1<<30), vfs.NewMem()
		d := openTestDir(t, disk, "/d", Events{})
		l := assert.Must(d.Open(name, testID, config))
		appendProducers(t, l, 0, producers)
		assert.Equal(t, "counted producers", budget.Held()[memory.Producers], producers*BytesPerProducer)
		assert.Equal(t, "counted partitions", budget.Held()[memory.Partitions], BytesPerPartition+BytesPerSegment)
		stop(d, l)
		end := l.End()
		assert.Equal(t, "stored bytes after "+what, storedUnder(budget).Load(), 0)

		budget.SetLimit(producers * BytesPerProducer * 3 / 2)
		d = openTestDir(t, disk, "/d", Events{})
		open := func() (known []ProducerState, err error) {
			l, err = d.Open(name, testID, config)
			if err != nil {
				return nil, err
			}
			return l.Producers()
		}
		if _, err := open(); !errors.Is(err, ErrNoMemory) {
			t.Fatalf("after %s the log opens with %v, want %v", what, err, ErrNoMemory)
		}
		assert.NoError(t, d.Err())
		assert.Equal(t, "logs left closed after "+what, d.LeftClosed(), 1)
		d.NoteBoot()
		assert.Equal(t, "after "+what+" the losses count as handled", d.boot.handled.Load(), d.Clean())

		budget.SetLimit(1 << 30)
		assert.Equal(t, "producers with more memory after "+what, int64(len(assert.Must(open()))), end)
		assert.Equal(t, "end after "+what, l.End(), end)
		assert.Equal(t, "logs left closed with more memory after "+what, d.LeftClosed(), 0)

		assert.NoError(t, d.Delete(name))
		assert.Equal(t, "stored bytes after the deletion", storedUnder(budget).Load(), 0)
		d.Abandon()
	}
}

func TestANodeOpensAgainWhatItHasAccepted(t *testing.T) {
	for _, limit := range []int64{256 << 20, 300 << 20, 1 << 30, 16 << 30} {
		threshold := memory.ThresholdOf(limit)
		lastRefusal := threshold + (limit-threshold)/4
		if got := storedCeiling(limit); got <= lastRefusal || got+got/8 >= limit {
			t.Errorf("in %d MiB logs are left closed from %d MiB, want more than %d MiB and room for garbage", limit>>20, got>>20, lastRefusal>>20)
		}
	}
}

func TestLogsOfCoordinatorsAndAdoptedLogsAreNeverLeftClosed(t *testing.T) {
	const producers = 5000
	budget, disk := useBudget(t, 1<<30), vfs.NewMem()
	offsets, adopted, config := Name{"__consumer_offsets", 0}, Name{"t", 0}, LogConfig{Create: true}.WithDefaults()
	d := openTestDir(t, disk, "/d", Events{})
	appendProducers(t, assert.Must(d.Open(offsets, [16]byte{7}, config)), 0, producers)
	l := assert.Must(d.Open(adopted, testID, config))
	appendProducers(t, l, 0, producers)
	kept := assert.Must(l.Keep(nil, time.Now()))
	d.Abandon()

	budget.SetLimit(producers * BytesPerProducer)
	d = openTestDir(t, disk, "/d", Events{})
	defer d.Abandon()
	assert.Equal(t, "end of the offsets", assert.Must(d.Open(offsets, [16]byte{7}, config)).End(), producers)
	assert.Equal(t, "end of the adopted log", assert.Must(d.OpenKept(kept, adopted, config)).End(), producers)

	const each = BytesPerPartition + BytesPerSegment + producers*BytesPerProducer
	assert.Equal(t, "stored bytes", storedUnder(budget).Load(), 2*each)
}

func TestIndexWindowsShrinkWithTheNumberOfBusyLogs(t *testing.T) {
	budget := useBudget(t, 8<<20)
	d := openTestDir(t, vfs.NewMem(), "/d", Events{})
	defer d.Abandon()

	const logs = 30
	var all []*Log
	for i := range int32(logs) {
		all = append(all, assert.Must(d.Open(Name{"t", i}, [16]byte{1, byte(i)}, LogConfig{Create: true, IndexInterval: 1}.WithDefaults())))
	}
	for i := range int64(segment.MaxIndexWindow - 1) {
		v := testBatch(1, i, 1)
		for _, l := range all {
			assert.Must(l.Append(v, Append{}))
		}
	}
	held, share := budget.Held()[memory.Indexes], budget.Share(memory.Indexes)
	if held == 0 || held > share*5/4 {
		t.Errorf("the indexes of busy logs hold %d bytes, want about their share of %d at most", held, share)
	}

	d.closeIdle(time.Now())
	d.closeIdle(time.Now().Add(time.Hour))
	if held, most := budget.Held()[memory.Indexes], int64(logs*segment.MinIndexWindow*segment.IndexWindowEntryBytes); held > most {
		t.Errorf("the indexes of idle logs hold %d bytes, want at most %d", held, most)
	}
}

func TestBytesOfSegments(t *testing.T) {
	const segments = 1000
	disk := vfs.NewMem()
	d := openTestDir(t, disk, "/d", Events{})
	l := assert.Must(d.Open(Name{"t", 0}, testID, LogConfig{Create: true}.WithDefaults()))
	v := testBatch(1, time.Now().UnixMilli(), 1)
	for range segments {
		for range 30 {
			assert.Must(l.Append(v, Append{}))
		}
		assert.NoError(t, l.Roll())
	}
	d.sealAll()
	assert.NoError(t, d.checkpoints.write())
	d.Abandon()

	d = openTestDir(t, disk, "/d", Events{})
	defer d.Abandon()
	former := l // It stays alive, so that its memory is not subtracted.
	defer runtime.KeepAlive(former)
	before := heapAfterCollection()
	l = assert.Must(d.Open(Name{"t", 0}, testID, LogConfig{}.WithDefaults()))
	for offset := range l.End() {
		assert.Must(l.Read(offset, l.End(), len(v), true)).Release()
	}
	d.retainAll(steady.At(time.Now()))
	d.files.CloseUnused()

	each := (heapAfterCollection() - before) / segments
	t.Logf("%d bytes for each segment", each)
	if each > BytesPerSegment*5/4 {
		t.Errorf("a segment that was read holds %d bytes, want about %d", each, BytesPerSegment)
	}
}

func TestScrubbingAClosedLogOpensOneSegmentAtATime(t *testing.T) {
	allocations := func(segments int) float64 {
		disk := vfs.NewMem()
		d := openTestDir(t, disk, "/d", Events{})
		l := assert.Must(d.Open(Name{"t", 0}, testID, LogConfig{Create: true}.WithDefaults()))
		for range segments {
			assert.Must(l.Append(testBatch(1, 1, 1), Append{}))
			assert.NoError(t, l.Roll())
		}
		assert.NoError(t, d.Close())

		d = openTestDir(t, disk, "/d", Events{})
		defer d.Abandon()
		assert.Must(d.Open(Name{"t", 0}, testID, LogConfig{}.WithDefaults()))
		next := int64(0)
		return testing.AllocsPerRun(10, func() {
			_, s := d.scrubber.nextSegment()
			assert.Equal(t, fmt.Sprintf("of %d segments, the next", segments), s.Base(), next)
			next++
			d.scrubber.pos = -1
			s.Release()
		})
	}

	if few, many := allocations(20), allocations(200); many > few+10 {
		t.Errorf("a step allocates %.0f times with 200 segments, want as with 20: %.0f", many, few)
	}
}

func TestWaitingSnapshotsAreBounded(t *testing.T) {
	budget := useBudget(t, 16<<20)
	disk := vfs.NewMem()
	d := openTestDir(t, disk, "/d", Events{})
	l := assert.Must(d.Open(Name{"t", 0}, testID, LogConfig{Create: true}.WithDefaults()))
	const first, rolls = 2 * manyProducers, 15
	appendProducers(t, l, 0, first)

	d.maintenance.sealing.lock()
	for pid := int64(first); pid < first+rolls; pid++ {
		assert.NoError(t, l.Roll())
		appendProducers(t, l, pid, pid+1)
	}
	if waiting, one := d.memory.snapshots.Load(), int64((first+rolls)*16); waiting > budget.Share(memory.Indexes)+one {
		t.Errorf("snapshots of %d bytes wait, want the share and one of %d at most", waiting, one)
	}
	d.maintenance.sealing.unlock()
	d.sealAll()
	assert.Equal(t, "bytes of waiting snapshots after the seals", d.memory.snapshots.Load(), 0)

	assert.NoError(t, d.checkpoints.write())
	d.Abandon()
	d = openTestDir(t, disk, "/d", Events{})
	defer d.Abandon()
	l = assert.Must(d.Open(Name{"t", 0}, testID, LogConfig{}.WithDefaults()))
	assert.Equal(t, "producers after a kill", len(assert.Must(l.Producers())), first+rolls)
}

// allocatedBy returns the bytes that work allocates.
func allocatedBy(work func()) int64 {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	work()
	runtime.ReadMemStats(&after)
	return int64(after.TotalAlloc - before.TotalAlloc)
}

// A node that is full of producers has no room for their snapshot and their catalogue, each of which takes half as much again.
func TestCleanStopDoesNotEncodeAllProducersInMemory(t *testing.T) {
	const producers = 100_000
	useBudget(t, 1<<30)
	path, name, config := t.TempDir(), Name{"t", 0}, LogConfig{Create: true}.WithDefaults()
	d := openTestDir(t, vfs.OS(), path, Events{})
	l := assert.Must(d.Open(name, testID, config))
	appendProducers(t, l, 0, producers)
	want := l.producers.AppendFull(nil)

	if n := allocatedBy(func() { assert.NoError(t, d.Close()) }); n > producers*BytesPerProducer/2 {
		t.Errorf("the stop allocates %d bytes for each producer, want less than %d", n/producers, BytesPerProducer/2)
	}
	snapshot := assert.Must(vfs.ReadFile(vfs.OS(), filepath.Join(l.path, segment.FileName(producers, segment.SnapshotSuffix))))
	assert.Equal(t, "the snapshot is complete", bytes.Equal(snapshot, l.producers.AppendSnapshot(nil)), true)

	d = openTestDir(t, vfs.OS(), path, Events{})
	l = assert.Must(d.Open(name, testID, config))
	appendProducers(t, l, 0, 1) // This duplicate makes the log open its files.
	assert.Equal(t, "the producers are the same after the start", bytes.Equal(l.producers.AppendFull(nil), want), true)
	assert.NoError(t, d.Close())
}

func TestARollDoesNotEncodeAllProducersInMemory(t *testing.T) {
	const producers, most = 100_000, BytesPerProducer / 3
	useBudget(t, 1<<30)
	d := openTestDir(t, vfs.OS(), t.TempDir(), Events{})
	defer d.Abandon()
	l := assert.Must(d.Open(Name{"t", 0}, testID, LogConfig{Create: true}.WithDefaults()))
	appendProducers(t, l, 0, producers)
	want := l.producers.AppendSnapshot(nil)

	n := allocatedBy(func() {
		d.maintenance.sealing.lock()
		assert.NoError(t, l.Roll())
		appendProducers(t, l, producers, producers+1)
		d.maintenance.sealing.unlock()
		d.sealAll()
	})
	if n > producers*most {
		t.Errorf("the roll allocates %d bytes for each producer, want at most %d", n/producers, most)
	}
	assert.Equal(t, "the snapshot has the producers at the roll", bytes.Equal(assert.Must(l.ProducerSnapshot(producers)), want), true)
}

// heapWatch notes the largest live heap at a write to a file that it has created.
type heapWatch struct {
	vfs.FS
	on   atomic.Bool
	most atomic.Int64
}

type watchedFile struct {
	vfs.File
	watch *heapWatch
}

func (w *heapWatch) Create(path string) (vfs.File, error) {
	f, err := w.FS.Create(path)
	if err != nil || !w.on.Load() {
		return f, err
	}
	return watchedFile{f, w}, nil
}

func (f watchedFile) WriteAt(b []byte, at int64) (int, error) {
	f.watch.most.Store(max(f.watch.most.Load(), heapAfterCollection()))
	return f.File.WriteAt(b, at)
}

func TestAMissingSnapshotIsMadeWithoutASecondTable(t *testing.T) {
	const producers, most = 100_000, BytesPerProducer / 3
	useBudget(t, 24<<20)
	disk := &heapWatch{FS: vfs.OS()}
	d := openTestDir(t, disk, t.TempDir(), Events{})
	defer d.Abandon()
	l := assert.Must(d.Open(Name{"t", 0}, testID, LogConfig{Create: true, Tiered: true}.WithDefaults()))
	appendProducers(t, l, 0, producers)
	assert.NoError(t, l.Roll())
	d.sealAll()
	want := l.producers.AppendSnapshotOfAll(nil)
	appendProducers(t, l, producers, producers+1)
	assert.NoError(t, disk.Remove(l.snapshotPath(producers)))

	before := heapAfterCollection()
	disk.on.Store(true)
	assert.NoError(t, l.tiering.ensureSnapshot(producers))
	disk.on.Store(false)
	if n := disk.most.Load() - before; n > producers*most {
		t.Errorf("the replay holds %d bytes for each producer, want at most %d", n/producers, most)
	}

	loaded := producer.NewTable()
	assert.NoError(t, loaded.Load(assert.Must(l.ProducerSnapshot(producers))))
	assert.Equal(t, "the snapshot has the producers at its offset", bytes.Equal(loaded.AppendSnapshotOfAll(nil), want), true)
}

func TestATruncationInAFullProcessFreesTheProducersFirst(t *testing.T) {
	const producers, kept = 100_000, 99_000
	useBudget(t, 8<<20)
	d := openTestDir(t, vfs.OS(), t.TempDir(), Events{})
	defer d.Abandon()
	l := assert.Must(d.Open(Name{"t", 0}, testID, LogConfig{Create: true}.WithDefaults()))
	appendProducers(t, l, 0, kept)
	want := l.producers.AppendSnapshot(nil)
	appendProducers(t, l, kept, producers)

	former := l.producers
	assert.NoError(t, l.TruncateTo(kept))
	assert.Equal(t, "producers in the former table", former.Len(), 0)
	assert.Equal(t, "the producers are those before the truncated records", bytes.Equal(l.producers.AppendSnapshot(nil), want), true)
}
