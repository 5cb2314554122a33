// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"errors"
	"io/fs"
	"path/filepath"
	"slices"

	"github.com/cespare/xxhash/v2"

	"gregor/internal/base/vfs"
)

// offsetCheckpoints are Kafka's three files with an offset for each log of a directory.
type offsetCheckpoints struct {
	dir *Dir
	// recovery has the recovery points on disk. logTable.mu guards it.
	recovery map[Name]int64
	// hws and starts are what the files said at the start.
	hws, starts map[Name]int64

	// writing guards the files, and their hashes in written. A file is not written again without a change.
	writing ioLock
	written map[string]uint64
}

// recoveryPoint returns the log's recovery point: a segment needs no check after a crash if the next
// one begins at or below it. Within the active segment it is lower than the flushed end: if the log
// is rolled at that offset, it becomes the base offset of a segment before the one that ends there
// is sealed.
func (l *Log) recoveryPoint() int64 {
	if !l.filesOpen.Load() {
		return l.end.Load()
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	flushed := l.flushed.Load()
	if flushed > l.sealedUpTo && l.active != nil && l.sealedUpTo >= l.active.Base() {
		return flushed - 1
	}
	return min(flushed, l.sealedUpTo)
}

// lowerRecoveryPoint writes the checkpoints if the recovery point on disk is above off.
func (o *offsetCheckpoints) lowerRecoveryPoint(l *Log, off int64) error {
	o.dir.logs.mu.Lock()
	low := o.recovery[l.name] <= off
	o.dir.logs.mu.Unlock()
	if low {
		return nil
	}
	return o.write()
}

// read reads Kafka's three offset checkpoints. A crash between their writes can leave a deleted log in only
// some of them. It gets the recovery point 0 then, so that forget finds it.
func (o *offsetCheckpoints) read() error {
	for _, c := range []struct {
		name string
		into *map[Name]int64
	}{{recoveryPointName, &o.recovery}, {highWatermarkName, &o.hws}, {startOffsetName, &o.starts}} {
		offsets, err := o.readOffsets(c.name)
		if err != nil {
			return err
		}
		*c.into = offsets
		for n := range offsets {
			if _, listed := o.recovery[n]; !listed {
				o.recovery[n] = 0
			}
		}
	}
	return nil
}

// forget writes the checkpoints if they still contain a deleted log and a new log of the same
// name is about to be created. The checkpoints do not distinguish the two, so after a kill the new
// log would seem to have lost the records of the old one.
func (o *offsetCheckpoints) forget(n Name) error {
	o.writing.lock() // the checkpoints that are being written may contain it too
	o.dir.logs.mu.Lock()
	_, named := o.recovery[n]
	o.dir.logs.mu.Unlock()
	o.writing.unlock()
	if !named {
		return nil
	}
	return o.write()
}

// noOffset marks a log that a checkpoint does not list.
const noOffset = -1

// checkpointed has the offsets of one log in the three checkpoints.
type checkpointed struct {
	name                Name
	recovery, hw, start int64
}

// write writes Kafka's three offset checkpoints.
func (o *offsetCheckpoints) write() error {
	o.writing.lock()
	defer o.writing.unlock()
	all, err := o.collect()
	if err != nil {
		return err
	}
	settled := o.raiseRecoveryPoints(all)

	var content []byte
	for _, c := range []struct {
		name   string
		offset func(*checkpointed) int64
	}{
		{recoveryPointName, func(c *checkpointed) int64 { return c.recovery }},
		{highWatermarkName, func(c *checkpointed) int64 { return c.hw }},
		{startOffsetName, func(c *checkpointed) int64 { return c.start }},
	} {
		content = appendOffsets(content[:0], func(yield func(Name, int64) bool) {
			for i := range all {
				if offset := c.offset(&all[i]); offset != noOffset && !yield(all[i].name, offset) {
					return
				}
			}
		})
		if err := o.writeIfChanged(c.name, content); err != nil {
			return err
		}
	}

	if !settled {
		recovery := make(map[Name]int64, len(all))
		for _, c := range all {
			if c.recovery != noOffset {
				recovery[c.name] = c.recovery
			}
		}
		o.dir.logs.mu.Lock()
		o.recovery = recovery
		o.dir.logs.mu.Unlock()
	}
	return nil
}

// collect returns those of all logs by name, and writes the epoch checkpoints that are due.
func (o *offsetCheckpoints) collect() ([]checkpointed, error) {
	o.dir.logs.mu.Lock()
	unopened, sorted := o.unopenedLocked(), o.dir.openLogsLocked()
	o.dir.logs.mu.Unlock()
	logs := sorted()
	all := make([]checkpointed, 0, len(logs)+len(unopened))
	for _, l := range logs {
		c := checkpointed{name: l.name, recovery: l.recoveryPoint(), hw: l.HighWatermark(), start: noOffset}
		if start := l.start.Load(); start > 0 && start > l.firstBase() {
			c.start = start
		}
		all = append(all, c)
		if l.filesOpen.Load() && l.epochsDue() {
			if err := l.writeEpochs(true); err != nil && !errors.Is(err, fs.ErrNotExist) {
				return nil, err
			}
		}
	}
	if len(unopened) > 0 {
		all = append(all, unopened...)
		slices.SortStableFunc(all, func(a, b checkpointed) int { return compareNames(a.name, b.name) })
	}
	return slices.CompactFunc(all, func(a, b checkpointed) bool { return a.name == b.name }), nil
}

// unopenedLocked returns those of the logs that are not open, from the catalogue or as they were.
func (o *offsetCheckpoints) unopenedLocked() (all []checkpointed) {
	asBefore := func(n Name) checkpointed {
		in := func(offsets map[Name]int64) int64 {
			if offset, ok := offsets[n]; ok {
				return offset
			}
			return noOffset
		}
		return checkpointed{name: n, recovery: in(o.recovery), hw: in(o.hws), start: in(o.starts)}
	}
	for n, k := range o.dir.logs.onDisk {
		switch {
		case k == nil:
			all = append(all, asBefore(n))
		case k.start > k.segs[0].Base:
			all = append(all, checkpointed{name: n, recovery: k.end, hw: k.hw, start: k.start})
		default:
			all = append(all, checkpointed{name: n, recovery: k.end, hw: k.hw, start: noOffset})
		}
	}
	for n, f := range o.dir.logs.futures {
		if f.log == nil {
			all = append(all, asBefore(n))
		}
	}
	return all
}

// raiseRecoveryPoints makes the higher value count until the new file is written. It returns true if that
// was all: no point is lower than before, and no log is gone.
func (o *offsetCheckpoints) raiseRecoveryPoints(all []checkpointed) (complete bool) {
	o.dir.logs.mu.Lock()
	defer o.dir.logs.mu.Unlock()
	equal := 0
	for _, c := range all {
		if c.recovery == noOffset {
			continue
		}
		before, listed := o.recovery[c.name]
		if !listed || before < c.recovery {
			o.recovery[c.name] = c.recovery
		}
		if before <= c.recovery {
			equal++
		}
	}
	return equal == len(o.recovery)
}

func (o *offsetCheckpoints) writeIfChanged(name string, content []byte) error {
	hash := xxhash.Sum64(content)
	if written, ok := o.written[name]; ok && written == hash {
		return nil
	}
	delete(o.written, name) // a write that fails may have replaced the file
	if err := vfs.WriteFileAtomic(o.dir.fs, filepath.Join(o.dir.path, name), content); err != nil {
		return err
	}
	if o.written == nil {
		o.written = map[string]uint64{}
	}
	o.written[name] = hash
	return nil
}

func (l *Log) firstBase() int64 {
	if segs := *l.segs.Load(); len(segs) > 0 {
		return segs[0].Base()
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.catalogueEntry != nil {
		return l.catalogueEntry.segs[0].Base
	}
	return 0
}

func (o *offsetCheckpoints) recoveryOnDisk(n Name) int64 {
	o.dir.logs.mu.Lock()
	defer o.dir.logs.mu.Unlock()
	return o.recovery[n]
}
