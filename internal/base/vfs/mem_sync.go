// SPDX-License-Identifier: Apache-2.0

package vfs

import (
	"slices"
	"syscall"
)

func (m *Mem) SyncDir(dir string) error {
	m.ns.Lock()
	defer m.ns.Unlock()
	d, err := m.dir(split(dir))
	if err != nil {
		return pathError("syncdir", dir, err)
	}
	d.sync()
	return nil
}

// sync makes the entries of d durable. File systems with a journal make a rename between
// two directories durable as one change, so the other directory is synced too.
func (d *memDir) sync() {
	var ops []*nameOp
	for joined := []*memDir{d}; len(joined) > 0; joined = joined[1:] {
		pending := joined[0].pending
		joined[0].pending = nil
		ops = append(ops, pending...)
		for _, op := range pending {
			for _, other := range []*memDir{op.from, op.to} {
				if other != nil && len(other.pending) > 0 {
					joined = append(joined, other)
				}
			}
		}
	}
	slices.SortFunc(ops, (*nameOp).compare)
	for _, op := range ops { // a rename between two directories is there twice, in a row
		op.apply(func(d *memDir) map[string]memNode { return d.durable })
	}
}

func (m *Mem) SyncFS(dir string) error {
	m.ns.Lock()
	defer m.ns.Unlock()
	d, err := m.dir(split(dir))
	if err != nil {
		return pathError("syncfs", dir, err)
	}
	d.syncTree()
	if n := m.failures.Load(); m.reported.Swap(n) != n {
		return pathError("syncfs", dir, syscall.EIO)
	}
	return nil
}

func (d *memDir) syncTree() {
	if len(d.pending) > 0 {
		d.sync()
	}
	for _, n := range d.visible {
		switch n := n.(type) {
		case *memDir:
			n.syncTree()
		case *memFile:
			n.sync()
		}
	}
}

// FailWriteBack simulates that the system fails to write the unsynced bytes of a file in the background. They
// stay visible. Only SyncFS and the handles that are open now report it, each once. A truncation is not lost: it changes
// metadata, and a file system that cannot write its metadata stops as a whole.
func (m *Mem) FailWriteBack(name string) error {
	f, err := m.Open(name)
	if err != nil {
		return err
	}
	f.(*memHandle).f.failWriteBack()
	return f.Close()
}

// failSyncFS makes the syncs of all files below dir fail.
func (m *Mem) failSyncFS(dir string) {
	m.ns.Lock()
	defer m.ns.Unlock()
	if d, err := m.dir(split(dir)); err == nil {
		d.failSync()
	}
}

func (d *memDir) failSync() {
	for _, n := range d.visible {
		switch n := n.(type) {
		case *memDir:
			n.failSync()
		case *memFile:
			n.failSync()
		}
	}
}
