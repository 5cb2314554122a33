// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"maps"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"gregor/internal/base/vfs"
)

// A durable point is the offset below which a log is durable, as of a moment ago. The file
// gregor-durable-points is an array of slots, which are found by their content:
//
//	0              16          20      24        32       40        48       52       56     60   64
//	+--------------+-----------+-------+---------+--------+---------+--------+--------+------+-----+
//	| topic id     | partition | 2     | durable | start  | high    | epochs | newest | back | crc |
//	| (16 bytes)   | (i32)     | (u32) | end i64 | offset | water-  | crc32c | epoch  | u32  | 32c |
//	|              |           |       |         | i64    | mark    |        | i32    |      |     |
//	+--------------+-----------+-------+---------+--------+---------+--------+--------+------+-----+
//
// A free slot is all zeroes. Slots are written after each direct commit, without a sync of their own; the other
// commits have them in the journal. All are written and synced after a second at most. So a point on disk is
// never above what is durable, and little below it.
//
// No slot crosses a sector, so a power cut during a write leaves the old slot or the new one
// (vfs.SectorSize). A slot with a wrong checksum counts as unknown: recovery may then take damage
// in the log for a torn write, and remove the records that follow it.
//
// Epochs is the checksum of the log's leader-epoch-checkpoint, which has none itself; 0: not known.
// Back is 0, unless the newest epoch is missing in that file: then the epoch begins at durable end +
// 1 - back.
const (
	durablePointsName      = "gregor-durable-points"
	slotSize               = 64
	slotVersion            = 2
	durablePointsSyncEvery = time.Second
	slotsMax               = 1 << 20 // 64 MiB: far more logs than a directory holds
	blockSize              = 4096    // the smallest unit of a read that can fail
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

type durablePointKey struct {
	id        [16]byte
	partition int32
}

type durablePoint struct {
	durable, start, hw int64
	epochs             uint32
	newest             int32
	back               uint32
}

type durablePoints struct {
	path string
	mu   sync.Mutex
	f    vfs.File
	img  []byte // the file's content
	free []int
	// unwritten has the slots that were changed in img only.
	unwritten map[int]struct{}
	// dirty: there were changes since the last sync.
	dirty bool
	// drops counts the slots that were freed, syncedDrops those of them that are free on disk too.
	drops, syncedDrops int
	found              map[durablePointKey]int
}

// openDurablePoints opens the file, or creates it, and returns the number of damaged slots.
func openDurablePoints(fsys vfs.FS, dir string) (p *durablePoints, bad int, err error) {
	p = &durablePoints{path: filepath.Join(dir, durablePointsName), found: map[durablePointKey]int{}, unwritten: map[int]struct{}{}}
	p.f, err = fsys.OpenRW(p.path)
	if errors.Is(err, fs.ErrNotExist) {
		p.f, err = fsys.Create(p.path)
	}
	if err != nil {
		return nil, 0, err
	}
	b, err := vfs.ReadFile(fsys, p.path)
	if err != nil {
		_ = p.f.Close()
		if b, err = replaceUnreadable(fsys, p.path); err != nil {
			return nil, 0, err
		}
		if p.f, err = fsys.OpenRW(p.path); err != nil {
			return nil, 0, err
		}
	}
	return p, p.parse(b), nil
}

// replaceUnreadable replaces a file that has unreadable blocks by one in which their slots are
// damaged, and returns its content. A hard disk can leave a sector unreadable if the power fails
// while it writes the sector; the logs are not affected by that. The whole file is written again,
// because a write to a part of an unreadable block fails.
func replaceUnreadable(fsys vfs.FS, path string) ([]byte, error) {
	f, err := fsys.Open(path)
	if err != nil {
		return nil, err
	}
	defer func() { _ = f.Close() }()
	size, err := f.Size()
	if err != nil {
		return nil, err
	}
	b := make([]byte, min(size, slotsMax*slotSize))
	for rest := b; len(rest) > 0; {
		block := rest[:min(len(rest), blockSize)]
		if n, err := f.ReadAt(block, int64(len(b)-len(rest))); n < len(block) && err != nil {
			for i := range block {
				block[i] = 0xff
			}
		}
		rest = rest[len(block):]
	}
	return b, vfs.WriteFileAtomic(fsys, path, b)
}

// parse reads the file's content and returns the number of damaged slots, which become free.
func (p *durablePoints) parse(b []byte) (bad int) {
	n := min(len(b)/slotSize, slotsMax)
	p.img = slices.Clone(b[:n*slotSize])
	for i := range n {
		s := p.img[i*slotSize : (i+1)*slotSize]
		key, _, ok := parseSlot(s)
		if _, twice := p.found[key]; ok && !twice {
			p.found[key] = i
			continue
		}
		if !allZero(s) {
			bad++
			clear(s)
		}
		p.free = append(p.free, i)
	}
	slices.Reverse(p.free) // the lowest is used first
	return bad
}

func parseSlot(s []byte) (key durablePointKey, pt durablePoint, ok bool) {
	if binary.BigEndian.Uint32(s[60:]) != crc32.Checksum(s[:60], castagnoli) || binary.BigEndian.Uint32(s[20:]) != slotVersion {
		return key, pt, false
	}
	copy(key.id[:], s)
	key.partition = int32(binary.BigEndian.Uint32(s[16:]))
	pt.durable = int64(binary.BigEndian.Uint64(s[24:]))
	pt.start = int64(binary.BigEndian.Uint64(s[32:]))
	pt.hw = int64(binary.BigEndian.Uint64(s[40:]))
	pt.epochs = binary.BigEndian.Uint32(s[48:])
	pt.newest = int32(binary.BigEndian.Uint32(s[52:]))
	pt.back = binary.BigEndian.Uint32(s[56:])
	return key, pt, pt.durable >= 0 && pt.start >= 0
}

func allZero(b []byte) bool {
	for _, c := range b {
		if c != 0 {
			return false
		}
	}
	return true
}

func putSlot(s []byte, key durablePointKey, pt durablePoint) {
	clear(s)
	copy(s, key.id[:])
	binary.BigEndian.PutUint32(s[16:], uint32(key.partition))
	binary.BigEndian.PutUint32(s[20:], slotVersion)
	binary.BigEndian.PutUint64(s[24:], uint64(pt.durable))
	binary.BigEndian.PutUint64(s[32:], uint64(pt.start))
	binary.BigEndian.PutUint64(s[40:], uint64(pt.hw))
	binary.BigEndian.PutUint32(s[48:], pt.epochs)
	binary.BigEndian.PutUint32(s[52:], uint32(pt.newest))
	binary.BigEndian.PutUint32(s[56:], pt.back)
	binary.BigEndian.PutUint32(s[60:], crc32.Checksum(s[:60], castagnoli))
}

// lookup returns the durable point of a log.
func (p *durablePoints) lookup(key durablePointKey) (durablePoint, bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	i, ok := p.found[key]
	if !ok {
		return durablePoint{}, false
	}
	_, pt, ok := parseSlot(p.img[i*slotSize : (i+1)*slotSize])
	return pt, ok
}

func (p *durablePoints) slotLocked(key durablePointKey) int {
	if i, ok := p.found[key]; ok {
		return i
	}
	var i int
	if n := len(p.free); n > 0 {
		i, p.free = p.free[n-1], p.free[:n-1]
	} else {
		i = len(p.img) / slotSize
		p.img = append(p.img, make([]byte, slotSize)...)
	}
	p.found[key] = i
	return i
}

// put changes a log's slot in memory. The next write or sync puts it into the file.
func (p *durablePoints) put(key durablePointKey, pt durablePoint) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.unwritten[p.putLocked(key, pt)] = struct{}{}
	p.dirty = true
}

// write writes the slots that put has changed, with one write for slots that are close together. A slot
// that has changed since (by a truncation, or because the log was deleted) is written as it is now.
func (p *durablePoints) write() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	changed := slices.Sorted(maps.Keys(p.unwritten))
	for len(changed) > 0 {
		n := 1
		for n < len(changed) && changed[n]-changed[n-1] <= 8 {
			n++
		}
		from, upTo := changed[0]*slotSize, (changed[n-1]+1)*slotSize
		if _, err := p.f.WriteAt(p.img[from:upTo], int64(from)); err != nil {
			return fmt.Errorf("write %s: %w", p.path, err)
		}
		changed = changed[n:]
		p.dirty = true
	}
	clear(p.unwritten)
	return nil
}

func (p *durablePoints) putLocked(key durablePointKey, pt durablePoint) int {
	i := p.slotLocked(key)
	putSlot(p.img[i*slotSize:(i+1)*slotSize], key, pt)
	return i
}

// set writes one log's slot and, if sync is true, syncs it. A truncation lowers the point in this
// way before it removes anything.
func (p *durablePoints) set(key durablePointKey, pt durablePoint, sync bool) error {
	p.mu.Lock()
	i := p.putLocked(key, pt)
	_, err := p.f.WriteAt(p.img[i*slotSize:(i+1)*slotSize], int64(i*slotSize))
	p.dirty = true
	p.mu.Unlock()
	if err != nil {
		return fmt.Errorf("write %s: %w", p.path, err)
	}
	if !sync {
		return nil
	}
	return p.syncWritten() // Other slots may need space that a full disk does not have.
}

// drop frees a deleted log's slot.
func (p *durablePoints) drop(key durablePointKey) {
	p.mu.Lock()
	defer p.mu.Unlock()
	i, ok := p.found[key]
	if !ok {
		return
	}
	delete(p.found, key)
	s := p.img[i*slotSize : (i+1)*slotSize]
	clear(s)
	p.free = append(p.free, i)
	_, _ = p.f.WriteAt(s, int64(i*slotSize)) // a slot of no log is harmless
	p.dirty = true
	p.drops++
}

// assumeUnsynced notes that a process that was killed may have freed or changed slots in the page cache only. It writes
// them again, because no sync would write them if the last sync of that process has failed.
func (p *durablePoints) assumeUnsynced() error {
	p.drops = min(len(p.free), 1)
	if len(p.img) == 0 {
		return nil
	}
	if _, err := p.f.WriteAt(p.img, 0); err != nil && !vfs.IsNoSpace(err) {
		return fmt.Errorf("write %s: %w", p.path, err)
	}
	return nil
}

// syncDrops is called before a log is created. A replica may return with the same topic id, and after a power
// cut the new log would seem to have lost the records of the old one.
func (p *durablePoints) syncDrops() error {
	p.mu.Lock()
	synced := p.drops == p.syncedDrops
	p.mu.Unlock()
	if synced {
		return nil
	}
	return p.syncWritten()
}

func (p *durablePoints) unsynced() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.dirty
}

// synced: a syncfs made durable what was written before it began.
func (p *durablePoints) synced() {
	p.mu.Lock()
	p.dirty = len(p.unwritten) > 0
	p.mu.Unlock()
}

// sync makes all slots durable as they are now; on a full disk, those that have space.
func (p *durablePoints) sync() error {
	writeErr := p.write()
	if err := p.syncWritten(); err != nil {
		return err
	}
	return writeErr
}

func (p *durablePoints) syncWritten() error {
	p.mu.Lock()
	p.dirty = len(p.unwritten) > 0
	drops := p.drops
	p.mu.Unlock()
	if err := p.f.Datasync(); err != nil {
		return fmt.Errorf("sync %s: %w", p.path, err)
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.syncedDrops = max(p.syncedDrops, drops)
	return nil
}

func (l *Log) key() durablePointKey { return durablePointKey{l.id, l.name.Partition} }
