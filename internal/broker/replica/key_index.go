// SPDX-License-Identifier: Apache-2.0

package replica

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/base/memory"
	"gregor/internal/broker/storage"
	"gregor/internal/broker/storage/keyindex"
	"gregor/internal/broker/storage/missing"
	"gregor/internal/protocol/batch"
)

// A log keeps its key index true by itself (storage/key_index.go). This file decides which logs have one, and gives the index
// what only the partition knows: the high watermark, and the records in the store.

// FindKey returns candidates for the records of a key, on a leader or a follower. A range without a
// usable index is returned as Unindexed. FindKey takes no lock of this package, and never waits for
// the store.
func (p *Partition) FindKey(q keyindex.Query) keyindex.Found {
	if x := p.keyIndex(); x != nil && p.CheckComplete() == nil {
		if found, ok := x.Find(q); ok {
			return found
		}
	}
	return q.WithoutIndex(p.LogStart())
}

// IndexKeysToEnd indexes the newest records, including uncommitted ones. If they are too many, the error is retriable.
// The caller may hold roleMu, but not mu.
func (p *Partition) IndexKeysToEnd() error {
	err := keyindex.ErrBehind
	if x := p.keyIndex(); x != nil {
		err = x.CatchUp()
	}
	if err != nil {
		return &Error{kerr.KafkaStorageError, err}
	}
	return nil
}

// indexAppended offers the index a batch exactly as it was stored. The caller has held roleMu since the append.
func (p *Partition) indexAppended(v batch.View) {
	if x := p.keyIndex(); x != nil {
		x.Appended(v)
	}
}

// KeyHistory identifies a state of the log. If two values differ, the results of FindKey between
// them may be invalid.
type KeyHistory struct {
	log     *storage.Log
	version uint64
}

// KeyHistory changes with each truncation, repair and move, but not with compaction or retention. It takes no lock.
func (p *Partition) KeyHistory() KeyHistory {
	h := KeyHistory{log: p.log.Load()}
	if h.log != nil {
		h.version, _ = h.log.Rewrites()
	}
	return h
}

// KeyIndex returns the state of the partition's key index. It never waits for a disk.
func (p *Partition) KeyIndex() (s keyindex.Status) {
	if x := p.keyIndex(); x != nil {
		s = x.Status()
	}
	if s.State == keyindex.Off && p.config.Load().Keys.Indexed() && p.log.Load() != nil {
		s.State, s.Unindexed = keyindex.Building, max(p.hw.Load()-p.LogStart(), 0) // The setting has yet to reach the log.
	}
	return s
}

func (p *Partition) keyIndex() *keyindex.Index {
	if log := p.log.Load(); log != nil {
		return log.KeyIndex()
	}
	return nil
}

// startKeyIndex starts the index of the partition's log or future log, if the topic has the setting. It uses no file.
func (p *Partition) startKeyIndex(log *storage.Log) (wanted bool) {
	if !p.config.Load().Keys.Indexed() {
		return false
	}

	x := log.EnsureKeyIndex()
	x.Start(p.table.indexers.of(p.table, log.Dir()), keySource{log, p})
	x.Review()
	return true
}

// applyKeySetting starts or removes the key index. It is called at each tick, so the index also
// learns when the start offset in the store has moved.
func (p *Partition) applyKeySetting() {
	log := p.log.Load()
	if log == nil || log.Dir().Err() != nil || p.startKeyIndex(log) {
		return
	}
	if x := log.KeyIndex(); x != nil {
		_ = x.Remove()
	}
}

// moveIndexDelay is how long a move pauses while its copy is being indexed.
const moveIndexDelay = 20 * time.Millisecond

// isIndexing tells whether a move should wait for the index of its copy, without which conditions would be refused.
func (v *move) isIndexing() bool {
	if !v.p.startKeyIndex(v.future) {
		return false
	}

	state := v.future.KeyIndex().Status().State
	judgesConditions := v.p.config.Load().Keys.Conditional() && !v.p.KeyIndex().Incomplete()
	return state == keyindex.Building || (state == keyindex.Blocked && judgesConditions)
}

// indexers has an indexer for each directory with indexed logs, so that a disk that hangs delays no other.
type indexers struct {
	mu      sync.Mutex
	byDir   map[*storage.Dir]*keyindex.Indexer
	uncount []func()
}

func (n *indexers) of(t *Table, d *storage.Dir) *keyindex.Indexer {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.byDir == nil {
		n.byDir = map[*storage.Dir]*keyindex.Indexer{}
	}

	if n.byDir[d] == nil {
		budget := memory.Process()
		n.byDir[d] = keyindex.NewIndexer(t.config.KeyIndex, budget.Share(memory.Indexes)/2/int64(len(t.Dirs())))
		n.uncount = append(n.uncount, budget.Count(memory.Indexes, n.byDir[d].MemoryBytes))
	}
	return n.byDir[d]
}

func (n *indexers) close() {
	n.mu.Lock()
	byDir, uncount := n.byDir, n.uncount
	n.byDir, n.uncount = nil, nil
	n.mu.Unlock()

	for _, indexer := range byDir {
		indexer.Close()
	}
	for _, stop := range uncount {
		stop()
	}
}

// keySource implements keyindex.Source for the log or the future log of a partition.
type keySource struct {
	*storage.Log
	p *Partition
}

const keySourceReadBytes = 256 << 10

func (s keySource) Bounds() keyindex.Bounds {
	localStart := s.Start()
	b := keyindex.Bounds{Start: localStart, LocalStart: localStart, End: s.End()}
	if pointer := s.p.Tiered(); pointer != nil {
		b.Start = pointer.Start
	}
	b.Committed = min(max(s.p.hw.Load(), s.HighWatermark()), b.End)
	return b
}

func (s keySource) HasRoom(bytes int64) bool { return s.Dir().CanSpare(bytes) }

func (s keySource) ReadLocal(from int64, visit func(batch.View) error) (next int64, _ error) {
	end := s.End()
	slice, err := s.Read(from, end, keySourceReadBytes, true)
	if err == nil {
		err = visitChecked(slice, visit)
	}
	if errors.Is(err, batch.ErrCorrupt) { // The log has trusted these bytes, and must learn of the damage.
		if slice, err = s.ReadRechecked(from, end, keySourceReadBytes, true); err == nil {
			err = visitChecked(slice, visit)
		}
	}

	if damage, ok := errors.AsType[*storage.CorruptError](err); ok {
		return damage.Next, err
	}
	if err != nil {
		return s.Start(), err // Retention may have overtaken the reader.
	}
	return end, nil
}

func (s keySource) ReadStore(ctx context.Context, from int64, visit func(batch.View) error) (next int64, _ error) {
	pointer, remote := s.p.Tiered(), s.p.table.config.Remote
	switch {
	case remote == nil:
		return 0, ErrNoRemote
	case pointer == nil || from < pointer.Start || from >= pointer.End:
		return 0, fmt.Errorf("offset %d of %s is in neither tier", from, s.Name())
	}

	ctx, cancel := context.WithTimeout(ctx, storeWait)
	defer cancel()
	request := ReadRequest{From: from, MaxBytes: keySourceReadBytes, MinOne: true, LastFetchedEpoch: NoEpoch}
	download := func() (Read, error) { return remote.Read(s.p.uploaded(pointer), request, math.MaxInt64, s.Start()) }
	noteAndVisit := func(v batch.View) error {
		if missing.IsMarker(v) { // A replica that has never copied this batch learns of the loss here.
			if err := s.NoteLost(missing.RangeOf(v)); err != nil {
				return err
			}
		}
		return visit(v)
	}
	for {
		read, err := awaitDownloads(ctx, download)
		if err != nil {
			return 0, err
		}
		err = visitChecked(read.Slice, noteAndVisit)
		if !errors.Is(err, batch.ErrCorrupt) || request.Recheck {
			return read.Slice.Next, err
		}
		request.Recheck = true // The cache then replaces its damaged copy.
	}
}

var keySourceBuffers = sync.Pool{New: func() any { return new([keySourceReadBytes]byte) }}

// visitChecked visits the batches of a slice and releases it. It checks them again, because the index outlasts this read.
func visitChecked(slice storage.Slice, visit func(batch.View) error) error {
	if slice.N == 0 {
		return nil
	}
	defer slice.Release()

	b := slice.Bytes
	if b == nil {
		buf := keySourceBuffers.Get().(*[keySourceReadBytes]byte)
		defer keySourceBuffers.Put(buf)
		b = slices.Grow(buf[:0], slice.N)[:slice.N]
		if n, err := slice.File.ReadAt(b, slice.Off); n < len(b) {
			return fmt.Errorf("read %s at %d: %w", slice.Path, slice.Off, err)
		}
	}

	for len(b) > 0 {
		v, rest, err := batch.Next(b)
		if err == nil {
			err = v.CheckCRC()
		}
		if err == nil {
			err = visit(v)
		}
		if err != nil {
			return err
		}
		b = rest
	}
	return nil
}
