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
func (d *Dir) lowerRecoveryPoint(l *Log, off int64) error {
	d.mu.Lock()
	low := d.recovery[l.name] <= off
	d.mu.Unlock()
	if low {
		return nil
	}
	return d.writeCheckpoints()
}

// readCheckpoints reads Kafka's three offset checkpoints. A crash between their writes can leave a deleted log in only
// some of them. It gets the recovery point 0 then, so that forgetOffsets finds it.
func (d *Dir) readCheckpoints() error {
	for _, c := range []struct {
		name string
		into *map[Name]int64
	}{{recoveryPointName, &d.recovery}, {highWatermarkName, &d.hws}, {startOffsetName, &d.starts}} {
		offsets, err := d.readOffsets(c.name)
		if err != nil {
			return err
		}
		*c.into = offsets
		for n := range offsets {
			if _, listed := d.recovery[n]; !listed {
				d.recovery[n] = 0
			}
		}
	}
	return nil
}

// forgetOffsets writes the checkpoints if they still contain a deleted log and a new log of the same
// name is about to be created. The checkpoints do not distinguish the two, so after a kill the new
// log would seem to have lost the records of the old one.
func (d *Dir) forgetOffsets(n Name) error {
	d.checkpointing <- struct{}{} // the checkpoints that are being written may contain it too
	d.mu.Lock()
	_, named := d.recovery[n]
	d.mu.Unlock()
	<-d.checkpointing
	if !named {
		return nil
	}
	return d.writeCheckpoints()
}

// noOffset marks a log that a checkpoint does not list.
const noOffset = -1

// checkpointed has the offsets of one log in the three checkpoints.
type checkpointed struct {
	name                Name
	recovery, hw, start int64
}

// writeCheckpoints writes Kafka's three offset checkpoints.
func (d *Dir) writeCheckpoints() error {
	d.checkpointing <- struct{}{}
	defer func() { <-d.checkpointing }()
	all, err := d.checkpointedOffsets()
	if err != nil {
		return err
	}
	settled := d.raiseRecoveryPoints(all)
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
		if err := d.writeIfChanged(c.name, content); err != nil {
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
		d.mu.Lock()
		d.recovery = recovery
		d.mu.Unlock()
	}
	return nil
}

// checkpointedOffsets returns those of all logs by name, and writes the epoch checkpoints that are due.
func (d *Dir) checkpointedOffsets() ([]checkpointed, error) {
	d.mu.Lock()
	unopened, sorted := d.unopenedOffsetsLocked(), d.openLogsLocked()
	d.mu.Unlock()
	logs := sorted()
	all := make([]checkpointed, 0, len(logs)+len(unopened))
	for _, l := range logs {
		c := checkpointed{name: l.name, recovery: l.recoveryPoint(), hw: l.hw.Load(), start: noOffset}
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

// unopenedOffsetsLocked returns those of the logs that are not open, from the catalogue or as they were.
func (d *Dir) unopenedOffsetsLocked() (all []checkpointed) {
	asBefore := func(n Name) checkpointed {
		in := func(offsets map[Name]int64) int64 {
			if offset, ok := offsets[n]; ok {
				return offset
			}
			return noOffset
		}
		return checkpointed{name: n, recovery: in(d.recovery), hw: in(d.hws), start: in(d.starts)}
	}
	for n, k := range d.onDisk {
		switch {
		case k == nil:
			all = append(all, asBefore(n))
		case k.start > k.segs[0].Base:
			all = append(all, checkpointed{name: n, recovery: k.end, hw: k.hw, start: k.start})
		default:
			all = append(all, checkpointed{name: n, recovery: k.end, hw: k.hw, start: noOffset})
		}
	}
	for n, f := range d.futures {
		if f.log == nil {
			all = append(all, asBefore(n))
		}
	}
	return all
}

// raiseRecoveryPoints makes the higher value count until the new file is written. It returns true if that
// was all: no point is lower than before, and no log is gone.
func (d *Dir) raiseRecoveryPoints(all []checkpointed) (complete bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	equal := 0
	for _, c := range all {
		if c.recovery == noOffset {
			continue
		}
		before, listed := d.recovery[c.name]
		if !listed || before < c.recovery {
			d.recovery[c.name] = c.recovery
		}
		if before <= c.recovery {
			equal++
		}
	}
	return equal == len(d.recovery)
}

func (d *Dir) writeIfChanged(name string, content []byte) error {
	k, hash := &d.maintenance, xxhash.Sum64(content)
	if written, ok := k.written[name]; ok && written == hash {
		return nil
	}
	delete(k.written, name) // a write that fails may have replaced the file
	if err := vfs.WriteFileAtomic(d.fs, filepath.Join(d.path, name), content); err != nil {
		return err
	}
	if k.written == nil {
		k.written = map[string]uint64{}
	}
	k.written[name] = hash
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
