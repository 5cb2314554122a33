// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"errors"
	"io/fs"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"

	"gregor/internal/base/vfs"
	"gregor/internal/protocol/batch"
	"gregor/internal/protocol/internaltopic"
)

// The reserve is a file whose blocks are freed when the disk is full. It has two parts:
//
//   - Its first DirConfig.ReserveBytes are only for logs with LogConfig.Reserve (the cluster's metadata). A broker that
//     cannot write metadata could not even carry out the deletion of a topic.
//   - The rest, up to DirConfig.SharedReserveBytes, is also for what consumers need to go on reading: the coordinators'
//     logs and the markers that end transactions. Retention may use it for a new active segment. It is freed in
//     steps, because whatever has filled the disk may take each of them.
//
// The directory takes other records only when the reserve has got back what it has freed.

const reserveStep = 64 << 10

// sharedReserve is the second part of the reserve.
type sharedReserve struct {
	mu   sync.Mutex   // held while the file's size changes; a leaf
	held atomic.Int64 // bytes that can still be freed
	owed atomic.Int64 // bytes that were freed and not restored
}

// mayUseReserve tells whether the batches may be appended to a full disk, at the cost of the shared reserve.
func (l *Log) mayUseReserve(vs []batch.View) bool {
	if l.dir.space.shared.held.Load() == 0 {
		return false
	}
	hasRecords := slices.ContainsFunc(vs, func(v batch.View) bool { return !v.Attributes().Control() })
	return !hasRecords || l.ofCoordinator()
}

func (l *Log) ofCoordinator() bool { return internaltopic.Is(l.name.Topic) }

// takeFromReserve frees space after a call has found the disk full, and tells whether to repeat the call. entitled says
// that the call may use the shared reserve.
func (l *Log) takeFromReserve(entitled bool) bool {
	if l.cfg.Load().Reserve {
		return l.dir.space.releaseSharedStep() || l.dir.space.releaseReserve()
	}
	return entitled && l.dir.space.releaseSharedStep()
}

// withReserve repeats a call that creates files, for as long as it finds the disk full and the reserve frees space.
func (l *Log) withReserve(entitled bool, create func() error) error {
	for repeated := false; ; repeated = true {
		err := create()
		if !vfs.IsNoSpace(err) {
			return err
		}
		if l.takeFromReserve(entitled) {
			continue
		}
		if repeated { // Blocks did not help, so inodes are missing. Appends still need the reserve.
			l.dir.space.keepReserve()
		}
		return err
	}
}

// keepReserve makes the reserve file hold its blocks, as far as the disk has them.
func (s *diskSpace) keepReserve() {
	if s.dir.cfg.ReserveBytes+s.dir.cfg.SharedReserveBytes <= 0 {
		return
	}
	shared := &s.shared
	shared.mu.Lock()
	defer shared.mu.Unlock()

	path := filepath.Join(s.dir.path, reserveName)
	f, err := s.dir.fs.OpenRW(path)
	if errors.Is(err, fs.ErrNotExist) {
		f, err = s.dir.fs.Create(path)
	}
	if err != nil {
		return // the disk is full; tried again later
	}
	defer func() { _ = f.Close() }()

	size, err := f.Size()
	if err != nil {
		return
	}
	u, err := vfs.Writable(s.dir.fs, s.dir.path)
	if err != nil {
		return
	}
	want := reserveSize(&s.dir.cfg, size, u.Free, shared.owed.Load())
	if want > size && f.Preallocate(size, want-size) == nil && f.Truncate(want) == nil {
		size = want
		shared.owed.Store(0)
	}

	s.reserved.Store(size >= s.dir.cfg.ReserveBytes)
	shared.held.Store(max(size-s.dir.cfg.ReserveBytes, 0))
}

// reserveSize returns the size that the reserve file is to have. The shared part gets back what it is owed, and beyond
// that takes only an eighth of the free space, so that a small disk stays usable.
func reserveSize(c *DirConfig, size, free, owed int64) int64 {
	least := max(size, c.ReserveBytes) + owed
	if (size < c.ReserveBytes && free < 2*c.ReserveBytes) || free < least-size {
		return size
	}
	left := free - (least - size)
	return max(least, c.ReserveBytes+min(c.SharedReserveBytes, left/8))
}

// reserveRestored tells whether the reserve has got back all that it has freed.
func (s *diskSpace) reserveRestored() bool {
	return (s.dir.cfg.ReserveBytes <= 0 || s.reserved.Load()) && s.shared.owed.Load() == 0
}

// releaseSharedStep frees some blocks of the shared reserve, and returns false if there were none.
func (s *diskSpace) releaseSharedStep() bool {
	s.setFull(true)
	shared := &s.shared
	shared.mu.Lock()
	defer shared.mu.Unlock()

	held := shared.held.Load()
	step := min(held, reserveStep)
	if step == 0 || !s.shrinkReserve(s.dir.cfg.ReserveBytes+held-step) {
		return false
	}
	shared.held.Add(-step)
	shared.owed.Add(step)
	return true
}

// releaseReserve frees all blocks of the reserve, and returns false if there were none.
func (s *diskSpace) releaseReserve() bool {
	shared := &s.shared
	shared.mu.Lock()
	defer shared.mu.Unlock()

	shared.held.Store(0)
	return s.reserved.Swap(false) && s.shrinkReserve(0)
}

func (s *diskSpace) shrinkReserve(size int64) bool {
	f, err := s.dir.fs.OpenRW(filepath.Join(s.dir.path, reserveName))
	if err != nil {
		return false
	}
	defer func() { _ = f.Close() }()
	return f.Truncate(size) == nil
}
