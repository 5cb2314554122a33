// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"io"
	"math"
	"sync/atomic"

	"gregor/internal/base/vfs"
	"gregor/internal/broker/storage/keyindex"
	"gregor/internal/broker/storage/missing"
)

// A key index may name records that no longer exist, but it must not lack a record. The index must
// therefore forget a range of offsets before the log gets other records there, as after a
// truncation or a repair.
//
// Every such change replaces the list of segments, and publishLocked takes a rewrite as its argument. Code that replaces
// segments therefore does not compile until it has either called beginRewrite or stated that it adds no records.

// logKeys is a log's link to its key index. It has no lock.
type logKeys struct {
	// index is nil unless the log has the directory of an index, or EnsureKeyIndex was called. The
	// field is set once, under Log.mu.
	index atomic.Pointer[keyindex.Index]
	// steps rises by rewriteSteps with each rewrite: before the index forgets, before the log changes, and at the end.
	steps atomic.Uint64
}

const rewriteSteps = 3

// A rewrite is a change of the segments that the key index is prepared for.
type rewrite struct {
	log *Log
	missing.Range
}

// addsNoRecords is the rewrite of compaction and retention, after which each offset has the same record as before, or none.
var addsNoRecords rewrite

// beginRewrite must be called before a change after which the offsets [first, next) may have other
// records. The caller holds changingSegments or is opening the log. The caller must call end
// afterwards, even after an error. An open log also loses its recovery checkpoint.
func (l *Log) beginRewrite(first, next int64) (rewrite, error) {
	l.keys.steps.Add(1)
	defer l.keys.steps.Add(1)
	change := rewrite{l, missing.Between(first, next)}
	if l.filesOpen.Load() { // A recovery changes nothing that its checkpoint covers.
		if err := l.checkpoint.discard(); err != nil {
			return change, err
		}
	}
	return change, l.keys.invalidate(first, next)
}

func (r rewrite) end() {
	if r == addsNoRecords {
		return
	}

	l := r.log
	if end := l.End(); end < r.First { // A truncation within missing offsets has gone back to the batch before them.
		if err := l.keys.invalidate(end, r.Next); err != nil {
			l.dir.fail(err)
		}
	}
	l.keys.steps.Add(1)
	if x := l.KeyIndex(); x != nil {
		x.Retry()
	}
}

func (k *logKeys) invalidate(first, next int64) error {
	if x := k.index.Load(); x != nil {
		return x.Invalidate(keyindex.Span{First: first, Next: next})
	}
	return nil
}

// forgetKeysAboveEnd is called after a recovery, which may have found that the log ends before its
// key index does.
func (l *Log) forgetKeysAboveEnd() error {
	change, err := l.beginRewrite(l.End(), math.MaxInt64)
	change.end()
	return err
}

// Rewrites returns a number that changes whenever offsets below the end of the log may get other
// records. steady is false while such a change is under way.
func (l *Log) Rewrites() (version uint64, steady bool) {
	version = l.keys.steps.Load()
	return version, version%rewriteSteps == 0
}

// KeyIndex returns the log's key index, or nil. The index need not be started.
func (l *Log) KeyIndex() *keyindex.Index { return l.keys.index.Load() }

// EnsureKeyIndex returns the key index, and creates one in memory if the log has none. The index is
// closed together with the log.
func (l *Log) EnsureKeyIndex() *keyindex.Index {
	if x := l.KeyIndex(); x != nil {
		return x
	}

	l.mu.Lock()
	l.keys.index.CompareAndSwap(nil, keyindex.New(keyindex.Config{
		Files: l.dir.files, LogDir: l.path, Topic: l.id, Partition: l.name.Partition,
		History: l.Rewrites, Damaged: l.dir.cfg.Events.rebuilt,
		InBackground: func(f vfs.File) io.WriterAt {
			return &backgroundWriter{pieces: pieceSeries{disk: &l.dir.background}, file: f}
		},
	}))
	l.mu.Unlock()
	if l.closed.Load() {
		l.keys.close()
	}
	return l.KeyIndex()
}

func (k *logKeys) close() {
	if x := k.index.Load(); x != nil {
		x.Close()
	}
}

// BytesBetween returns the size of the batches whose last offset is in [first, next).
func (l *Log) BytesBetween(first, next int64) (bytes int64, _ error) {
	if err := l.ensureOpen(); err != nil {
		return 0, err
	}

	segs := *l.segs.Load()
	for _, s := range segs[segmentFor(segs, first) : segmentFor(segs, next)+1] {
		if !s.Acquire() {
			return 0, errSegmentsChanged
		}
		var from int64
		var err error
		upTo, end := s.End()
		if first > s.Base() {
			from, _, err = s.Locate(first)
		}
		if err == nil && next < end {
			upTo, _, err = s.Locate(next)
		}
		s.Release()
		if err != nil {
			return 0, l.readError(err)
		}
		bytes += upTo - from
	}
	return bytes, nil
}

// CanSpare reports whether derived data may take that many bytes. At least the same number of bytes
// must stay free for records.
func (d *Dir) CanSpare(bytes int64) bool {
	if d.Full() || d.Err() != nil {
		return false
	}
	usage, err := vfs.Writable(d.fs, d.path)
	return err != nil || usage.Free >= 2*bytes
}
