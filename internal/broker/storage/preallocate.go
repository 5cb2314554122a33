// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"io/fs"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"gregor/internal/base/vfs"
	"gregor/internal/broker/storage/segment"
)

// Differs from Kafka: the setting preallocate has no effect. Kafka only sets the length of a sparse
// file, which takes no space.
//
// A stored segment may have up to segment.bytes allocated beyond the end of its file. Those
// blocks stay allocated after a restart, and also after the setting is turned off. So the files
// decide: each log is checked once in the background, and is opened only if it has such blocks.

// blockCheckTime bounds how long one round of these checks holds up the other background work.
const blockCheckTime = 200 * time.Millisecond

// checkBlocksLater queues a log that an earlier process has written.
func (d *Dir) checkBlocksLater(l *Log) {
	_, countsBlocks := vfs.AllocatedBytes(d.watcher.lock)
	if !countsBlocks || l.End() == 0 {
		return
	}

	d.maintenance.mu.Lock()
	defer d.maintenance.mu.Unlock()
	d.maintenance.reopened = append(d.maintenance.reopened, l)
}

// takeReopened returns nil if no log is queued.
func (k *maintenance) takeReopened() *Log {
	k.mu.Lock()
	defer k.mu.Unlock()
	if len(k.reopened) == 0 {
		return nil
	}

	l := k.reopened[0]
	k.reopened[0], k.reopened = nil, k.reopened[1:]
	return l
}

// releasePreallocated checks some of the queued logs. A failure only leaves blocks allocated until the next start.
func (d *Dir) releasePreallocated() {
	for began := time.Now(); time.Since(began) < blockCheckTime; {
		l := d.maintenance.takeReopened()
		if l == nil {
			return
		}
		if !d.hasPreallocatedSegment(l.name) || l.ensureOpen() != nil {
			continue
		}
		for _, s := range *l.segs.Load() {
			l.releaseBlocks(s)
		}
	}
}

func (d *Dir) hasPreallocatedSegment(n Name) bool {
	folder := filepath.Join(d.path, n.String())
	entries, _ := d.fs.List(folder)
	return slices.ContainsFunc(entries, func(e fs.DirEntry) bool {
		if !strings.HasSuffix(e.Name(), segment.LogSuffix) {
			return false
		}
		info, err := d.fs.Stat(filepath.Join(folder, e.Name()))
		return err == nil && isPreallocated(info)
	})
}

// isPreallocated allows for the blocks that a file system uses to describe a file.
func isPreallocated(info fs.FileInfo) bool {
	allocated, _ := vfs.AllocatedBytes(info)
	return allocated > info.Size()+info.Size()/64+256<<10
}

// releaseBlocks frees the blocks beyond the end of a segment. It never shortens a closed segment's file.
func (l *Log) releaseBlocks(s *segment.Segment) {
	info, err := l.dir.fs.Stat(s.Path(segment.LogSuffix))
	if err != nil || !isPreallocated(info) {
		return
	}

	l.mu.Lock()
	defer l.mu.Unlock()
	size, _ := s.End()
	isWhole := s == l.active || size == info.Size()
	if isWhole && l.usable() == nil && slices.Contains(*l.segs.Load(), s) {
		s.Preallocated()
		_ = s.Trim()
	}
}
