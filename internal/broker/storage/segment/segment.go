// SPDX-License-Identifier: Apache-2.0

// Package segment is one base offset's files: NNN.log with whole record
// batches one after the other, and its indexes. It finds batches by offset,
// position and time, checks bytes before they are served, recovers after
// a crash, and rebuilds indexes that are damaged or missing. It knows nothing
// of other segments, of what is committed, or when to roll.
//
// Invariants:
//   - Size and next offset only grow, except by Truncate.
//   - Find returns only bytes that were appended or checked within CheckLifetime, or are in the memory of
//     a Tail. Everything else is read and checked first.
//   - Damaged bytes stay in the file, as a Damage: a hole that is reported to readers and skipped by
//     walks.
//
// Concurrency: Append, Truncate, Seal and Rebuild exclude each other (wmu); readers take only the lock
// mu, which is never held during file operations. References are counted: one of the owner, and one
// for each reader; after Remove the files are deleted with the last release.
package segment

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"gregor/internal/base/invariant"
	"gregor/internal/broker/storage/index"
	"gregor/internal/protocol/batch"
)

// Suffixes of a segment's files.
const (
	LogSuffix      = ".log"
	IndexSuffix    = ".index"
	TimeSuffix     = ".timeindex"
	TxnSuffix      = ".txnindex"
	SnapshotSuffix = ".snapshot"
	DeletedSuffix  = ".deleted"
	CleanedSuffix  = ".cleaned"
	SwapSuffix     = ".swap"
	RebuiltSuffix  = ".rebuilt"
)

// FileName is the name of a file that belongs to base.
func FileName(base int64, suffix string) string { return fmt.Sprintf("%020d%s", base, suffix) }

// Hooks are called for what a segment finds. No lock but wmu is held, and they must not block.
type Hooks struct {
	Damaged func(*Damage)
	Rebuilt func(path, reason string)
}

// Config is the configuration of segments. Those of a log share one, which does not change.
type Config struct {
	Files *Files
	Hooks Hooks
	// IndexInterval is the number of bytes between index entries.
	IndexInterval int
	// IndexWindow returns how many entries of each index a segment that is appended to may keep in memory. Nil: MaxIndexWindow.
	IndexWindow func() int
	// MayBeCompacted tells whether compaction explains missing offsets that end at next. After any other gap a last batch
	// is not accepted if it ends above what is known to be durable. Nil: it never does.
	MayBeCompacted func(next int64) bool
	// NeedsTxnIndex tells whether the segment at base has a transaction index even without entries, so that a missing file
	// is known to be lost. Nil: none has.
	NeedsTxnIndex func(base int64) bool
	// CheckHeader checks the header fields of a batch that the checksum does not cover against the
	// log. It returns what is wrong, or "". Nil: no check.
	CheckHeader func(v batch.View) string
}

func (c *Config) mayBeCompacted(next int64) bool {
	return c.MayBeCompacted != nil && c.MayBeCompacted(next)
}

func (c *Config) needsTxnIndex(base int64) bool {
	return c.NeedsTxnIndex != nil && c.NeedsTxnIndex(base)
}

// Segment is one segment. A node may have hundreds of thousands, so its size counts.
type Segment struct {
	base int64
	cfg  *Config
	refs atomic.Int32
	// txnIndexFull is set while txns has maxAborted entries or more, so that an append need not take mu to know it.
	txnIndexFull atomic.Bool

	wmu          sync.Mutex // one writer at a time
	sinceLast    int64      // bytes since the last index entry
	firstTime    int64      // of the first batch; unknown when < -1
	active       bool       // takes appends: the newest entries of the indexes stay in memory
	preallocated bool       // the file may have blocks behind its end
	zeroed       int64      // the file may reach up to here, zeroes behind the end; see ahead.go
	created      time.Time

	offsets atomic.Pointer[index.Offset] // nil: in the file
	times   atomic.Pointer[index.Time]   // nil: in the file
	// readBlock has the entries around the last that was read from the file, or is nil; see read_block.go.
	readBlock atomic.Pointer[index.Offset]

	mu      sync.Mutex // guards what follows; leaf
	dir     string
	suffix  string // of all files: "", .N.deleted, .cleaned, .swap
	size    int64
	next    int64
	maxTime index.TimeEntry
	marks   []mark // recently found boundaries of batches
	markAt  int
	cuts    int // truncations: a read that ran during one adds no mark
	checked checkedSpans
	damage  []*Damage
	txns    txnIndex
	removed bool

	// sawEmptyBatch is set by noteBatch, and never cleared. It needs no lock.
	sawEmptyBatch atomic.Bool

	// paths is nil after a change of dir or suffix, and when the segment rests or is sealed.
	paths *readPaths
}

// readPaths are the paths of the files that reads need.
type readPaths struct{ log, index string }

func newSegment(cfg *Config, dir string, base int64) *Segment {
	s := &Segment{base: base, cfg: cfg, dir: dir, next: base, firstTime: -2,
		maxTime: index.TimeEntry{Timestamp: -1, Offset: base}, created: time.Now()}
	s.refs.Store(1)
	return s
}

// Create makes an empty segment; suffix is "" or CleanedSuffix.
func Create(cfg *Config, dir string, base int64, suffix string) (*Segment, error) {
	s := newSegment(cfg, dir, base)
	s.suffix = suffix
	s.active = true
	s.offsets.Store(index.NewOffset(base))
	s.times.Store(index.NewTime(base))
	s.txns.inMemory = true
	h, err := cfg.Files.Create(s.Path(LogSuffix))
	if errors.Is(err, fs.ErrExist) {
		// Left by a roll that failed: it has no records.
		if h, err = cfg.Files.Acquire(s.Path(LogSuffix)); err == nil {
			if err = h.Truncate(0); err != nil {
				h.Release()
			}
		}
	}
	if err != nil {
		return nil, err
	}
	h.Release()
	return s, nil
}

// Known is what a trusted catalogue says of a segment.
type Known struct {
	Base, Size, Next        int64
	MaxTimestamp, MaxOffset int64
}

// Open opens a sealed segment whose size and end are known. No file is
// touched.
func Open(cfg *Config, dir string, k Known) *Segment {
	s := newSegment(cfg, dir, k.Base)
	s.size, s.next = k.Size, k.Next
	s.maxTime = index.TimeEntry{Timestamp: k.MaxTimestamp, Offset: k.MaxOffset}
	return s
}

// Config returns the configuration, for another segment of the log.
func (s *Segment) Config() *Config { return s.cfg }

// Base is the segment's first possible offset.
func (s *Segment) Base() int64 { return s.base }

// Path is the path of one of the segment's files.
func (s *Segment) Path(kind string) string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.pathLocked(kind)
}

// pathLocked keeps two paths until the segment is sealed, because most reads ask for them.
func (s *Segment) pathLocked(kind string) string {
	if (kind != LogSuffix && kind != IndexSuffix) || s.offsets.Load() == nil {
		return filepath.Join(s.dir, FileName(s.base, kind)+s.suffix)
	}
	if s.paths == nil {
		s.paths = new(readPaths)
	}

	path := &s.paths.log
	if kind == IndexSuffix {
		path = &s.paths.index
	}
	if *path == "" {
		*path = filepath.Join(s.dir, FileName(s.base, kind)+s.suffix)
	}
	return *path
}

// End is the segment's size in bytes and the offset after its last batch.
func (s *Segment) End() (size, next int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.size, s.next
}

// MaxTime is the largest timestamp and the last offset of its batch.
func (s *Segment) MaxTime() index.TimeEntry {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.maxTime
}

// Created is when this process created or opened the segment.
func (s *Segment) Created() time.Time { return s.created }

// Acquire adds a reader; false if the segment is removed already.
func (s *Segment) Acquire() bool {
	for {
		n := s.refs.Load()
		if n == 0 {
			return false
		}
		if s.refs.CompareAndSwap(n, n+1) {
			return true
		}
	}
}

// Release ends a use. After the last one, a removed segment's files go.
func (s *Segment) Release() {
	n := s.refs.Add(-1)
	invariant.Holds(n >= 0, "segment %d released too often", s.base)
	if n > 0 {
		return
	}
	s.mu.Lock()
	removed := s.removed
	s.mu.Unlock()
	if removed {
		s.unlink()
	}
}

// Remove lets the files be removed at the last release; it releases the
// owner's reference.
func (s *Segment) Remove() {
	s.mu.Lock()
	s.removed = true
	s.mu.Unlock()
	s.Release()
}

func (s *Segment) unlink() {
	for _, kind := range append([]string{LogSuffix}, indexSuffixes...) {
		path := s.Path(kind)
		s.cfg.Files.Forget(path)
		_ = s.cfg.Files.fs.Remove(path) // the next start removes a file that is left
	}
}

// Moved tells the segment that its directory has another name now.
func (s *Segment) Moved(dir string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	from := s.pathLocked(LogSuffix)
	s.dir, s.paths = dir, nil
	s.txns.changes++
	s.cfg.Files.Renamed(from, s.pathLocked(LogSuffix))
}

// Rename gives all files another suffix. Missing indexes are left out. After an error the files have their old names.
func (s *Segment) Rename(suffix string) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.txns.changes++

	path := func(kind, suffix string) string { return filepath.Join(s.dir, FileName(s.base, kind)+suffix) }
	kinds := append(slices.Clone(indexSuffixes), LogSuffix)
	for i, kind := range kinds {
		from, to := path(kind, s.suffix), path(kind, suffix)
		err := s.cfg.Files.fs.Rename(from, to)
		if err != nil && (kind == LogSuffix || !errors.Is(err, fs.ErrNotExist)) {
			for _, renamed := range kinds[:i] {
				_ = s.cfg.Files.fs.Rename(path(renamed, suffix), path(renamed, s.suffix)) // An index that is lost is rebuilt.
			}
			return err
		}

		if kind == LogSuffix {
			s.cfg.Files.Renamed(from, to)
		} else {
			s.cfg.Files.Forget(from) // another segment may get that name
		}
	}
	s.suffix, s.paths = suffix, nil
	return nil
}

// RenameDeleted gives all files a name that ends in DeletedSuffix, and that no other segment of this process has had.
//
// Differs from Kafka, whose segments keep their files open. Here a reader opens them by name, and compaction can replace a
// segment with the same base offset again while the former one is still read.
func (s *Segment) RenameDeleted() error {
	return s.Rename(fmt.Sprintf(".%d%s", s.cfg.Files.deletions.Add(1), DeletedSuffix))
}

// File opens the log file.
func (s *Segment) File() (*Handle, error) {
	for {
		s.mu.Lock()
		dir, suffix := s.dir, s.suffix
		path := s.pathLocked(LogSuffix)
		s.mu.Unlock()
		h, err := s.cfg.Files.Acquire(path)

		// After a rename, the former name may be that of the segment with which compaction has replaced this one.
		s.mu.Lock()
		renamed := s.dir != dir || s.suffix != suffix
		s.mu.Unlock()
		if !renamed {
			return h, err
		}
		// Renamed meanwhile.
		if err == nil {
			h.Release()
		}
	}
}

// Modified is when the log file was last written, or when the segment was
// opened if that cannot be told.
func (s *Segment) Modified() time.Time {
	fi, err := s.cfg.Files.fs.Stat(s.Path(LogSuffix))
	if err != nil {
		return s.created
	}
	return fi.ModTime()
}
