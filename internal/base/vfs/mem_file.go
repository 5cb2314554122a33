// SPDX-License-Identifier: Apache-2.0

package vfs

import (
	"slices"
	"sync"
	"syscall"
	"time"
)

// memFile is the content of a file. It has no name: directories have those.
type memFile struct {
	mu      sync.RWMutex // guards the fields below; taken after Mem.ns
	visible []byte
	durable []byte
	pending []dataOp
	clean   bool // all that is visible is durable, and the field durable is not used
	// overwritten: visible and durable do not share memory. They stay separate, so that a
	// file that is overwritten and synced in turns is not copied each time.
	overwritten bool
	// lost: a sync failed. Bytes that are visible and neither durable nor pending stay
	// in memory until DropCache, and no sync makes them durable.
	lost bool
	// failures counts the failed syncs. As on Linux, each open file reports one error for
	// the failures since it was opened.
	failures int
	mod      time.Time
	fs       *Mem
	// otherNames is the number of names less one. wasLinked stays set when it falls to 0 again.
	otherNames int
	wasLinked  bool
}

// dropName frees the file's bytes with its last name.
func (f *memFile) dropName(m *Mem) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.otherNames > 0 {
		f.otherNames--
		return
	}
	m.used.Add(-int64(len(f.visible)))
	f.fs = nil
}

// dataOp is a write of data at off, or a truncation to the size off.
type dataOp struct {
	off      int64
	data     []byte
	truncate bool
}

func (f *memFile) write(op dataOp) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.clean {
		f.durable, f.clean = f.visible[:len(f.visible):len(f.visible)], false
	}
	// Visible and durable content share memory as long as writes only append.
	if op.off < int64(len(f.durable)) && len(f.visible) > 0 && &f.durable[0] == &f.visible[0] {
		f.visible, f.overwritten = slices.Clone(f.visible), true
	}
	before := len(f.visible)
	f.visible = op.apply(f.visible)
	f.pending = append(f.pending, op)
	if f.fs != nil {
		f.fs.used.Add(int64(len(f.visible) - before))
		f.mod = f.fs.now()
	}
}

// apply returns b with the change made, in place if its capacity allows.
func (op dataOp) apply(b []byte) []byte {
	if op.truncate {
		if op.off <= int64(len(b)) {
			return b[:op.off]
		}
		return extend(b, op.off)
	}
	b = extend(b, op.off+int64(len(op.data)))
	copy(b[op.off:], op.data)
	return b
}

// extend grows b with zeros to at least size.
func extend(b []byte, size int64) []byte {
	if size <= int64(len(b)) {
		return b
	}
	if size <= int64(cap(b)) {
		grown := b[:size]
		clear(grown[len(b):])
		return grown
	}
	return append(b, make([]byte, size-int64(len(b)))...)
}

func (f *memFile) sync() {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.lost {
		f.durable, f.pending = f.written(), nil
		return
	}
	if f.overwritten {
		for _, op := range f.pending {
			f.durable = op.apply(f.durable)
		}
		f.pending = nil
		return
	}
	f.durable, f.pending, f.clean = nil, nil, true
}

// written returns the durable content with all pending writes applied.
func (f *memFile) written() []byte {
	b := slices.Clone(f.durable)
	for _, op := range f.pending {
		b = op.apply(b)
	}
	return b
}

// failSync simulates a failed sync: the pending writes count as synced, but are not
// durable.
func (f *memFile) failSync() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.loseAllButLocked(nil)
}

// failWriteBack is failSync for the pending writes, and keeps the truncations.
func (f *memFile) failWriteBack() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.loseAllButLocked(slices.DeleteFunc(slices.Clone(f.pending), func(op dataOp) bool { return !op.truncate }))
}

// loseAllButLocked leaves only some of the pending changes, and counts a failure if there were others.
func (f *memFile) loseAllButLocked(kept []dataOp) {
	if len(kept) == len(f.pending) {
		return
	}
	f.pending, f.lost = kept, true
	f.failures++
	if f.fs != nil {
		f.fs.failures.Add(1)
	}
}

// dropCache makes visible what is on disk, with the pending writes.
func (f *memFile) dropCache() {
	f.mu.Lock()
	defer f.mu.Unlock()
	if !f.lost {
		return
	}
	before := len(f.visible)
	f.visible, f.lost = f.written(), false
	if len(f.pending) == 0 {
		f.durable, f.clean, f.overwritten = nil, true, false
	}
	if f.fs != nil {
		f.fs.used.Add(int64(len(f.visible) - before))
	}
}

// failure returns an error if syncs have failed since h last reported one.
func (f *memFile) failure(h *memHandle) error {
	f.mu.RLock()
	defer f.mu.RUnlock()
	if h.reported.Swap(int64(f.failures)) != int64(f.failures) {
		return pathError("sync", h.name, syscall.EIO)
	}
	return nil
}
