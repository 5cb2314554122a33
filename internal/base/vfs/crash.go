// SPDX-License-Identifier: Apache-2.0

package vfs

import (
	"maps"
	"slices"
)

// Kill simulates the end of the process that uses m, while the machine runs on: it
// releases all locks and makes every open handle fail. What was written is still there,
// synced or not.
func (m *Mem) Kill() {
	m.freeze.Lock()
	defer m.freeze.Unlock()
	m.ns.Lock()
	defer m.ns.Unlock()
	m.generation.Add(1)
	clear(m.locks)
	m.unpinAll()
}

// CrashClone returns what a disk could contain after a power cut at this moment.
// It has everything that was synced. Every other change is kept, dropped or, if it
// is a write, torn: its end, its start or some of its sectors are missing. Where a
// write overwrites bytes, a sector is never torn (SectorSize). Changes of directories
// are kept or dropped independently of each other. rng returns uniform random numbers
// from [0, n); the same numbers give the same clone. Everything in the clone is
// durable, and it shares no memory with m, which can be used further.
//
// One clone in eight drops all changes, and one in eight keeps all.
func (m *Mem) CrashClone(rng func(n int64) int64) *Mem {
	m.freeze.Lock()
	defer m.freeze.Unlock()
	m.ns.Lock()
	defer m.ns.Unlock()
	c := &crash{rules: m.rules, rng: rng, policy: policy(rng(8)), entries: map[*memDir]map[string]memNode{}}
	c.clones = map[*memFile]*memFile{}
	c.collect(m.root)
	c.settleEntries()
	clone := NewMemWith(m.rules)
	clone.now = m.now
	clone.root = c.rebuild(clone, m.root)
	return clone
}

// policy says what happens to pending changes.
type policy int64

const (
	dropAll policy = iota
	keepAll
	drawEach // and above
)

// crash builds the clone of one power cut.
type crash struct {
	rules   Rules
	rng     func(int64) int64
	policy  policy
	entries map[*memDir]map[string]memNode // of each directory after the power cut
	ops     []*nameOp                      // all pending changes of directories
	clones  map[*memFile]*memFile          // of the files that were linked
}

// collect finds every directory that may exist after the power cut: those with a durable
// entry and those with a pending one.
func (c *crash) collect(d *memDir) {
	if c.entries[d] != nil {
		return
	}
	c.entries[d] = maps.Clone(d.durable)
	c.ops = append(c.ops, d.pending...)
	for _, names := range []map[string]memNode{d.durable, d.visible} {
		for _, n := range names {
			if sub, ok := n.(*memDir); ok {
				c.collect(sub)
			}
		}
	}
	for _, op := range d.pending {
		if sub, ok := op.node.(*memDir); ok {
			c.collect(sub) // created, then moved or removed
		}
	}
}

type place struct {
	dir  *memDir
	name string
}

// settleEntries draws for every pending change of a directory, in their order, and applies
// those that are kept. Without Link, a file never has two names: if its first rename is dropped
// and its second is kept, the second one removes the original name.
func (c *crash) settleEntries() {
	slices.SortFunc(c.ops, (*nameOp).compare)
	c.ops = slices.Compact(c.ops) // a rename between two directories is in both lists
	if len(c.ops) == 0 || c.policy == dropAll {
		return
	}
	at := map[memNode]place{}
	for d, names := range c.entries {
		for name, n := range names {
			at[n] = place{d, name}
		}
	}
	for _, op := range c.ops {
		if c.policy != keepAll && c.rng(2) == 0 {
			continue
		}
		if op.to != nil {
			if p, ok := at[op.node]; ok && c.entries[p.dir][p.name] == op.node && !wasLinked(op.node) {
				delete(c.entries[p.dir], p.name)
			}
			at[op.node] = place{op.to, op.toName}
			// The removal of an entry that differs only in case may have been dropped.
			delete(c.entries[op.to], c.rules.spelling(c.entries[op.to], op.toName))
		}
		op.apply(func(d *memDir) map[string]memNode { return c.entries[d] })
	}
}

// rebuild creates the clone of the tree below d. Each directory has one name, so there are
// no cycles.
func (c *crash) rebuild(m *Mem, d *memDir) *memDir {
	names := c.entries[d]
	out := newMemDir()
	for _, name := range slices.Sorted(maps.Keys(names)) {
		switch n := names[name].(type) {
		case *memDir:
			sub := c.rebuild(m, n)
			sub.parent, sub.name = out, name
			out.visible[name] = sub
		case *memFile:
			out.visible[name] = c.cloneFile(m, n)
		}
	}
	out.durable = maps.Clone(out.visible)
	return out
}

// wasLinked needs no lock of the file, because Link holds Mem.ns.
func wasLinked(n memNode) bool {
	f, isFile := n.(*memFile)
	return isFile && f.wasLinked
}

// cloneFile returns the same clone for all names of a file.
func (c *crash) cloneFile(m *Mem, n *memFile) *memFile {
	if f := c.clones[n]; f != nil {
		f.otherNames, f.wasLinked = f.otherNames+1, true
		return f
	}

	n.mu.RLock()
	f := &memFile{visible: c.content(n), clean: true, mod: n.mod, fs: m}
	n.mu.RUnlock()
	m.used.Add(int64(len(f.visible)))
	if n.wasLinked {
		c.clones[n] = f
	}
	return f
}

// content draws the content of a file after the power cut.
func (c *crash) content(f *memFile) []byte {
	switch {
	case f.clean:
		return slices.Clone(f.visible)
	case c.policy == keepAll:
		return f.written()
	case c.policy == dropAll:
		return slices.Clone(f.durable)
	}
	b := slices.Grow(slices.Clone(f.durable), max(0, len(f.visible)-len(f.durable)))
	for _, op := range f.pending {
		switch c.rng(4) {
		case 0:
		case 1, 2:
			b = op.apply(b)
		case 3:
			b = c.tear(b, op)
		}
	}
	return b
}

// tear applies a part of op.
func (c *crash) tear(b []byte, op dataOp) []byte {
	if op.truncate {
		return b // a truncation is atomic
	}
	n := int64(len(op.data))
	cut := c.rng(n + 1)
	if cut < n && op.off+cut < int64(len(b)) { // it would tear a sector that has content
		cut = max(0, cut-(op.off+cut)%SectorSize)
	}
	switch c.rng(3) {
	case 0: // the start is written
		return dataOp{off: op.off, data: op.data[:cut]}.applyPart(b)
	case 1: // the end is written; a gap before it reads as zeros
		return dataOp{off: op.off + cut, data: op.data[cut:]}.applyPart(b)
	}
	for at := int64(0); at < n; { // some sectors are written
		next := min(n, at+SectorSize-(op.off+at)%SectorSize)
		if c.rng(2) == 0 {
			b = dataOp{off: op.off + at, data: op.data[at:next]}.applyPart(b)
		}
		at = next
	}
	return b
}

// applyPart is apply, except that an empty write does not extend the file.
func (op dataOp) applyPart(b []byte) []byte {
	if len(op.data) == 0 {
		return b
	}
	return op.apply(b)
}
