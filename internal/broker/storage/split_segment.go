// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"

	"gregor/internal/broker/storage/segment"
)

// One segment is replaced by several as one act, also in a crash. The directory is synced after each step:
//
//	                    first part   other parts   old segment   a start
//	written and synced  .cleaned     .cleaned      stays         removes the parts
//	1                   .cleaned     .part         stays         removes the parts
//	2                   .swap        .part         stays         completes the replacement
//	3                   .swap        final         .deleted      completes the replacement
//	4                   final        final         .deleted
//
// A log has at most one replacement at a time, so a .swap file beside .part files is their first part.
const partSuffix = ".part"

// replaceByParts replaces the copied segment by the parts of the copy. The segment must be sealed, and the log
// must not be compacted. The first part has the segment's base offset.
func (c *filledCopy) replaceByParts() error {
	l, old, parts := c.l, c.from, c.parts
	for _, part := range parts {
		if err := part.finish(); err != nil {
			return l.ioError(err)
		}
	}

	l.changingSegments.lock()
	defer l.changingSegments.unlock()
	next, err := c.prepareSplit()
	if err != nil {
		return err
	}
	change, err := l.beginRewrite(old.Base(), next)
	defer change.end()
	if err != nil {
		return l.ioError(err)
	}

	// From here on the files are left to the next start if anything fails.
	with := make([]*segment.Segment, len(parts))
	for i, part := range slices.Backward(parts) {
		with[i] = part.seg
		part.seg.SetNext(next)
		next = part.seg.Base()
		part.done = true
		part.h.Release()
	}
	if err := c.renameParts(with); err != nil {
		if l.usable() == nil {
			l.dir.fail(fmt.Errorf("replace segment %d of %s: %w", old.Base(), l.name, err))
		}
		return l.usable()
	}

	l.mu.Lock()
	segs := *l.segs.Load()
	i := slices.Index(segs, old)
	l.publishLocked(slices.Concat(segs[:i], with, segs[i+1:]), change)
	l.commits.namesChanged()
	l.mu.Unlock()
	l.removeSegments([]*segment.Segment{old})
	l.markDirty()
	return nil
}

// prepareSplit checks that the segment can be replaced, and returns the base offset of the segment after it.
func (c *filledCopy) prepareSplit() (next int64, _ error) {
	l, old := c.l, c.from
	if err := l.usable(); err != nil {
		return 0, err
	}
	l.dir.sealAll()
	gone, next, err := l.sealedAt([]int64{old.Base()}, c.parts[0])
	if err != nil {
		return 0, err
	}
	// A cleaner that has read the old segment would take the first part for it.
	if gone[0] != old || l.cfg.Load().Compact {
		return 0, fmt.Errorf("%w: segment %d of %s is replaced otherwise", ErrNotFound, old.Base(), l.name)
	}
	if err := l.awaitRolledRetired(); err != nil {
		return 0, err
	}

	// Recovery accepts gaps in offsets only below the durable point, which also has the log start.
	if err := l.writeDurablePoint(); err != nil {
		return 0, l.ioError(err)
	}
	return next, l.ioError(l.dir.durablePoints.SyncWritten())
}

func (c *filledCopy) renameParts(parts []*segment.Segment) error {
	first, others := parts[:1], parts[1:]
	step := func(suffix string, segs []*segment.Segment) error {
		for _, s := range segs {
			if err := s.Rename(suffix); err != nil {
				return err
			}
		}
		return c.l.dir.fs.SyncDir(c.l.dirPath())
	}

	if err := step(partSuffix, others); err != nil {
		return err
	}
	if err := step(segment.SwapSuffix, first); err != nil {
		return err
	}
	if err := c.l.renameAway([]*segment.Segment{c.from}, false); err != nil {
		return err
	}
	if err := step("", others); err != nil {
		return err
	}
	return step("", first)
}

// finishSplit gives the .part files that a crash has left their final names, or removes them. It gets and returns the
// entries of the log's directory, and precedes finishSwap.
func (l *Log) finishSplit(entries []fs.DirEntry) ([]fs.DirEntry, error) {
	var parts []string
	committed := false
	for _, e := range entries {
		_, suffix, ok := parseFileName(e.Name())
		if ok && strings.HasSuffix(suffix, partSuffix) {
			parts = append(parts, filepath.Join(l.path, e.Name()))
		}
		committed = committed || (ok && suffix == segment.LogSuffix+segment.SwapSuffix)
	}
	if parts == nil {
		return entries, nil
	}

	for _, path := range parts {
		var err error
		if committed {
			err = l.dir.fs.Rename(path, strings.TrimSuffix(path, partSuffix))
		} else {
			err = l.dir.fs.Remove(path)
		}
		if err != nil {
			return nil, err
		}
	}
	if err := l.dir.fs.SyncDir(l.path); err != nil {
		return nil, err
	}
	return l.dir.fs.List(l.path)
}
