// SPDX-License-Identifier: Apache-2.0

package keyindex

import (
	"context"
	"errors"
	"io"
	"math"
	"slices"
	"sort"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/base/vfs"
	"gregor/internal/broker/storage/missing"
	"gregor/internal/broker/storage/segment"
	"gregor/internal/protocol/batch"
	"gregor/internal/testing/assert"
)

// model is a partition in memory, with its index. Only the test's goroutine changes it.
type model struct {
	*Index
	t       testing.TB
	fs      vfs.FS
	logDir  string
	topic   [16]byte
	indexer *Indexer
	history atomic.Uint64
	stalled atomic.Bool
	isFull  atomic.Bool
	reads   atomic.Int64
	// inBackground is the index's Config.InBackground from the next restart on.
	inBackground func(vfs.File) io.WriterAt

	mu sync.Mutex
	// The store has every batch as it was appended, and compaction changes only the local ones.
	local, stored []batch.View
	bounds        Bounds
	epoch         int32
	isCompacted   bool
	unreadable    Span
}

func withModel(t *testing.T, fs vfs.FS, tuning Tuning, test func(m *model)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		m := &model{t: t, fs: fs, logDir: "/t-0"}
		tuning.Stalled = m.stalled.Load
		m.indexer = NewIndexer(tuning, 1<<20)
		defer m.indexer.Close()
		defer func() {
			m.Close()
			assert.Equal(t, "memory after Close", m.indexer.MemoryBytes(), 0)
		}()

		m.open()
		test(m)
	})
}

func (m *model) open() {
	assert.NoError(m.t, m.fs.MkdirAll(m.logDir))
	assert.NoError(m.t, m.fs.SyncDir("/"))
	m.Index = New(Config{
		Files: segment.NewFiles(m.fs, 8), LogDir: m.logDir, Topic: m.topic, Damaged: func(string, string) {},
		InBackground: m.inBackground,
		History: func() (uint64, bool) {
			version := m.history.Load()
			return version, version%3 == 0
		},
	})
	m.Start(m.indexer, m)
}

func (m *model) restartOn(fs vfs.FS) {
	m.Close()
	m.fs = fs
	m.open()
}

func (m *model) Bounds() Bounds {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.bounds
}

func (m *model) EpochAt(int64) int32 {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.epoch
}

func (m *model) WhyMissing(r missing.Range, trace missing.Trace) missing.Cause {
	m.mu.Lock()
	defer m.mu.Unlock()
	return missing.Classify(missing.Facts{Range: r, Trace: trace, TopicIsCompacted: m.isCompacted})
}

func (m *model) HasRoom(int64) bool { return !m.isFull.Load() }

func (m *model) BytesBetween(first, next int64) (bytes int64, _ error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, v := range m.local[batchAt(m.local, first):batchAt(m.local, next)] {
		bytes += int64(len(v))
	}
	return bytes, nil
}

func batchAt(batches []batch.View, offset int64) int {
	return sort.Search(len(batches), func(i int) bool { return batches[i].NextOffset() > offset })
}

var errUnreadable = errors.New("the batch is unreadable")

func (m *model) ReadLocal(from int64, visit func(batch.View) error) (int64, error) {
	if start := m.Bounds().LocalStart; from < start {
		return start, errUnreadable
	}
	return m.read(&m.local, from, visit)
}

func (m *model) ReadStore(_ context.Context, from int64, visit func(batch.View) error) (int64, error) {
	return m.read(&m.stored, from, visit)
}

func (m *model) read(tier *[]batch.View, from int64, visit func(batch.View) error) (int64, error) {
	m.reads.Add(1)
	m.mu.Lock()
	batches, end, unreadable := *tier, m.bounds.End, m.unreadable
	m.mu.Unlock()

	batches = batches[batchAt(batches, from):]
	for _, v := range batches[:min(3, len(batches))] {
		if unreadable.overlaps(Span{v.BaseOffset(), v.NextOffset()}) {
			return unreadable.Next, errUnreadable
		}
		if err := visit(v); err != nil {
			return 0, err
		}
	}
	return end, nil
}

func (m *model) change(do func()) {
	m.mu.Lock()
	do()
	m.mu.Unlock()
	m.Review()
}

// batchOf takes "null" for a null key.
func batchOf(base int64, keys ...string) batch.View {
	b := batch.NewBuilder(batch.None)
	b.SetBaseOffset(base)
	for _, key := range keys {
		if key == "null" {
			b.Append(1, nil, nil)
		} else {
			b.Append(1, []byte(key), nil)
		}
	}
	return assert.Must(b.Bytes())
}

func (m *model) add(v batch.View) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.local, m.stored = append(m.local, v), append(m.stored, v)
	m.bounds.End = v.NextOffset()
}

func (m *model) commit() {
	m.mu.Lock()
	m.bounds.Committed = m.bounds.End
	m.mu.Unlock()
	m.Wake()
}

// write commits n batches, whose keys are the prefix and the last digit of the offset.
func (m *model) write(prefix string, n int) {
	for range n {
		m.add(batchOf(m.bounds.End, prefix+strconv.Itoa(int(m.bounds.End%10))))
	}
	m.commit()
}

// truncate takes the base offset of a batch.
func (m *model) truncate(offset int64) {
	m.history.Add(1)
	assert.NoError(m.t, m.Invalidate(Span{offset, math.MaxInt64}))
	m.history.Add(1)
	m.change(func() {
		m.local, m.stored = slices.Clone(m.local[:batchAt(m.local, offset)]), slices.Clone(m.stored[:batchAt(m.stored, offset)])
		m.bounds.End, m.bounds.Committed = offset, min(m.bounds.Committed, offset)
	})
	m.history.Add(1)
	m.Retry()
}

func (m *model) compact(removes func(batch.View) bool) {
	m.change(func() { m.local, m.isCompacted = slices.DeleteFunc(slices.Clone(m.local), removes), true })
	m.RecordsRemoved()
}

func (m *model) settle() Status {
	time.Sleep(3 * retryDelay)
	synctest.Wait()
	return m.Status()
}

func (m *model) scan(key string, s Span) (offsets []int64) {
	add := func(batches []batch.View, tier Span) {
		for _, v := range batches {
			_ = v.Each(nil, func(r batch.Record) error {
				at := v.BaseOffset() + int64(r.OffsetDelta)
				if r.Key != nil && string(r.Key) == key && tier.within(s).overlaps(Span{at, at + 1}) {
					offsets = append(offsets, at)
				}
				return nil
			})
		}
	}
	add(m.stored, Span{m.bounds.Start, m.bounds.LocalStart})
	add(m.local, Span{m.bounds.LocalStart, m.bounds.End})
	return offsets
}

// check pages through a query, and compares each answer with a scan. It returns the number of unindexed offsets.
func (m *model) check(q Query) (unindexed int64) {
	m.t.Helper()
	for q.From < q.UpTo {
		found, ok := m.Find(q)
		if !ok {
			found = q.WithoutIndex(m.bounds.Start)
		}

		asked, searched, border := q, Span{q.From, found.Reached}, found.Unindexed.First
		if q.Backward {
			searched, border = Span{found.Reached, q.UpTo}, found.Unindexed.Next
			slices.Reverse(found.Offsets)
			q.UpTo = found.Reached - found.Unindexed.length()
		} else {
			q.From = found.Reached + found.Unindexed.length()
		}

		want := m.scan(string(q.Key), searched)
		lacks := slices.ContainsFunc(want, func(o int64) bool { return !slices.Contains(found.Offsets, o) })
		first := max(searched.First, m.bounds.Start)
		strays := slices.ContainsFunc(found.Offsets, func(o int64) bool { return o < first || o >= searched.Next })
		isOrdered := slices.IsSorted(found.Offsets) && len(slices.Compact(slices.Clone(found.Offsets))) == len(found.Offsets)
		advances := q.From <= q.UpTo && q.UpTo-q.From < asked.UpTo-asked.From && (found.Unindexed.IsEmpty() || border == found.Reached)
		if lacks || strays || !isOrdered || !advances || len(found.Offsets) > q.Limit {
			m.t.Fatalf("%+v in %+v finds %+v, and a scan %v", asked, m.bounds, found, want)
		}
		unindexed += found.Unindexed.length()
	}
	return unindexed
}

func (m *model) query(key string) Query {
	return Query{Key: []byte(key), UpTo: m.bounds.End, Limit: 1000}
}

// wantReady waits for the indexer, and expects a complete answer for a key.
func (m *model) wantReady(key string) Status {
	m.t.Helper()
	s := m.settle()
	if s.State != Ready || s.Unindexed != 0 || s.Err != nil {
		m.t.Fatalf("the status is %+v in %+v, want a complete index", s, m.bounds)
	}
	assert.Equal(m.t, "unindexed offsets", m.check(m.query(key)), 0)
	assert.Equal(m.t, "files", len(m.files()), s.Runs)
	return s
}

func (m *model) files() (paths []string) {
	entries, _ := m.fs.List(m.logDir + "/" + DirName)
	for _, e := range entries {
		paths = append(paths, m.logDir+"/"+DirName+"/"+e.Name())
	}
	return paths
}

// damage changes a byte of a file, unless that has been removed.
func damage(fs vfs.FS, path string, position int64) {
	f, err := fs.OpenRW(path)
	if err != nil {
		return
	}
	defer func() { _ = f.Close() }()

	if size := assert.Must(f.Size()); size > 0 {
		b := []byte{0}
		assert.Must(f.ReadAt(b, position%size))
		assert.Must(f.WriteAt([]byte{^b[0]}, position%size))
	}
}

// dropUnsynced makes CrashClone keep only what is durable.
func dropUnsynced(int64) int64 { return 0 }
