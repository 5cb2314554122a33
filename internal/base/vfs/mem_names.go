// SPDX-License-Identifier: Apache-2.0

package vfs

import (
	"cmp"
	"errors"
	"io/fs"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"
)

type memNode interface{ isNode() }

func (*memDir) isNode()  {}
func (*memFile) isNode() {}

// memDir is guarded by Mem.ns.
type memDir struct {
	visible map[string]memNode
	durable map[string]memNode
	pending []*nameOp // since the last SyncDir, in order; a rename between two directories is in both lists
	parent  *memDir
	name    string
}

func newMemDir() *memDir {
	return &memDir{visible: map[string]memNode{}, durable: map[string]memNode{}}
}

// nameOp is one change of directory entries: it removes one if from is set, and adds
// one if to is set, atomically.
type nameOp struct {
	from     *memDir
	fromName string
	to       *memDir
	toName   string
	node     memNode // that toName refers to
	seq      int64
}

// split returns the elements of a cleaned path; none for the root.
func split(name string) []string {
	name = filepath.ToSlash(filepath.Clean(name))
	name = strings.TrimPrefix(name[len(filepath.VolumeName(name)):], "/")
	if name == "" || name == "." {
		return nil
	}
	return strings.Split(name, "/")
}

// dir returns the directory with that path.
func (m *Mem) dir(elems []string) (*memDir, error) {
	d := m.root
	for _, e := range elems {
		if m.rules.Reserves(e) {
			return nil, syscall.EINVAL
		}
		switch n := d.visible[m.rules.spelling(d.visible, e)].(type) {
		case *memDir:
			d = n
		case *memFile:
			return nil, syscall.ENOTDIR
		default:
			return nil, fs.ErrNotExist
		}
	}
	return d, nil
}

// lookup returns the parent directory of a path and the file or directory there, nil if
// there is none.
func (m *Mem) lookup(name string) (d *memDir, last string, n memNode, err error) {
	elems := split(name)
	if len(elems) == 0 {
		return nil, "", m.root, nil
	}
	last = elems[len(elems)-1]
	if d, err = m.dir(elems[:len(elems)-1]); err != nil {
		return nil, last, nil, err
	}
	if m.rules.Reserves(last) {
		return nil, last, nil, syscall.EINVAL
	}
	last = m.rules.spelling(d.visible, last)
	return d, last, d.visible[last], nil
}

func pathError(op, name string, err error) error {
	return &fs.PathError{Op: op, Path: name, Err: err}
}

// change applies op to the visible entries and adds it to the pending changes.
func (m *Mem) change(op *nameOp) {
	m.seq++
	op.seq = m.seq
	op.apply(func(d *memDir) map[string]memNode { return d.visible })
	if op.from != nil {
		op.from.pending = append(op.from.pending, op)
	}
	if op.to != nil && op.to != op.from {
		op.to.pending = append(op.to.pending, op)
	}
	if sub, ok := op.node.(*memDir); ok {
		sub.parent, sub.name = op.to, op.toName
	}
}

func (op *nameOp) compare(other *nameOp) int { return cmp.Compare(op.seq, other.seq) }

func (op *nameOp) apply(names func(*memDir) map[string]memNode) {
	if op.from != nil {
		delete(names(op.from), op.fromName)
	}
	if op.to != nil {
		names(op.to)[op.toName] = op.node
	}
}

func (m *Mem) Create(name string) (File, error) {
	m.ns.Lock()
	defer m.ns.Unlock()
	d, last, n, err := m.lookup(name)
	switch {
	case err != nil:
		return nil, pathError("create", name, err)
	case n != nil:
		return nil, pathError("create", name, fs.ErrExist)
	}
	f := &memFile{fs: m, mod: m.now(), clean: true}
	m.change(&nameOp{to: d, toName: last, node: f})
	return m.handle(f, name, true), nil
}

func (m *Mem) OpenRW(name string) (File, error) { return m.open(name, true) }
func (m *Mem) Open(name string) (File, error)   { return m.open(name, false) }

func (m *Mem) open(name string, writable bool) (File, error) {
	m.ns.Lock()
	defer m.ns.Unlock()
	_, _, n, err := m.lookup(name)
	if err != nil {
		return nil, pathError("open", name, err)
	}
	switch n := n.(type) {
	case *memFile:
		return m.handle(n, name, writable), nil
	case *memDir:
		return nil, pathError("open", name, syscall.EISDIR)
	}
	return nil, pathError("open", name, fs.ErrNotExist)
}

func (m *Mem) Remove(name string) error {
	m.ns.Lock()
	defer m.ns.Unlock()
	d, last, n, err := m.lookup(name)
	switch {
	case err != nil:
		return pathError("remove", name, err)
	case n == nil:
		return pathError("remove", name, fs.ErrNotExist)
	case d == nil:
		return pathError("remove", name, fs.ErrInvalid)
	}
	if sub, ok := n.(*memDir); ok && len(sub.visible) > 0 {
		return pathError("remove", name, syscall.ENOTEMPTY)
	}
	m.unlink(d, last, n)
	return nil
}

// unlink removes a file or an empty directory. An open file stays readable,
// but its bytes no longer count as used.
func (m *Mem) unlink(d *memDir, name string, n memNode) {
	if f, ok := n.(*memFile); ok {
		f.dropName(m)
	}
	m.change(&nameOp{from: d, fromName: name})
}

func (m *Mem) RemoveAll(name string) error {
	m.ns.Lock()
	defer m.ns.Unlock()
	d, last, n, err := m.lookup(name)
	if errors.Is(err, fs.ErrNotExist) || (err == nil && n == nil) {
		return nil
	}
	if err != nil {
		return pathError("removeall", name, err)
	}
	m.removeTree(d, last, n)
	return nil
}

func (m *Mem) removeTree(d *memDir, name string, n memNode) {
	if sub, ok := n.(*memDir); ok {
		for _, e := range slices.Sorted(maps.Keys(sub.visible)) {
			m.removeTree(sub, e, sub.visible[e])
		}
	}
	if d != nil {
		m.unlink(d, name, n)
	}
}

func (m *Mem) Rename(oldName, newName string) error {
	m.ns.Lock()
	defer m.ns.Unlock()
	from, fromName, n, err := m.lookup(oldName)
	if err == nil && n == nil {
		err = fs.ErrNotExist
	}
	if err == nil && from == nil {
		err = fs.ErrInvalid
	}
	if err != nil {
		return pathError("rename", oldName, err)
	}
	to, toName, old, err := m.lookup(newName)
	if err == nil && to == nil {
		err = fs.ErrExist
	}
	if err != nil {
		return pathError("rename", newName, err)
	}
	_, nIsDir := n.(*memDir)
	if (nIsDir && m.isPinned(n)) || (old != n && m.isPinned(old)) {
		return pathError("rename", oldName, syscall.EACCES)
	}
	switch old := old.(type) {
	case *memFile:
		if old == n {
			return nil
		}
		if nIsDir {
			return pathError("rename", newName, syscall.ENOTDIR)
		}
		old.dropName(m)
	case *memDir:
		return pathError("rename", newName, fs.ErrExist) // as os.Rename has it
	}
	for d := to; nIsDir && d != nil; d = d.parent {
		if d == n {
			return pathError("rename", newName, fs.ErrInvalid) // into itself
		}
	}
	m.change(&nameOp{from: from, fromName: fromName, to: to, toName: toName, node: n})
	return nil
}

func (m *Mem) Link(oldName, newName string) error {
	m.ns.Lock()
	defer m.ns.Unlock()
	_, _, n, _ := m.lookup(oldName)
	f, isFile := n.(*memFile)
	if !isFile {
		return pathError("link", oldName, fs.ErrNotExist)
	}
	to, toName, old, err := m.lookup(newName)
	if err == nil && old != nil {
		err = fs.ErrExist
	}
	if err != nil {
		return pathError("link", newName, err)
	}

	f.mu.Lock()
	f.otherNames, f.wasLinked = f.otherNames+1, true
	f.mu.Unlock()
	m.change(&nameOp{to: to, toName: toName, node: f})
	return nil
}

func (m *Mem) MkdirAll(name string) error {
	m.ns.Lock()
	defer m.ns.Unlock()
	d := m.root
	for _, e := range split(name) {
		if m.rules.Reserves(e) {
			return pathError("mkdir", name, syscall.EINVAL)
		}
		switch n := d.visible[m.rules.spelling(d.visible, e)].(type) {
		case *memDir:
			d = n
		case *memFile:
			return pathError("mkdir", name, syscall.ENOTDIR)
		default:
			sub := newMemDir()
			m.change(&nameOp{to: d, toName: e, node: sub})
			d = sub
		}
	}
	return nil
}

func (m *Mem) List(dir string) ([]fs.DirEntry, error) {
	m.ns.Lock()
	defer m.ns.Unlock()
	d, err := m.dir(split(dir))
	if err != nil {
		return nil, pathError("list", dir, err)
	}
	entries := make([]fs.DirEntry, 0, len(d.visible))
	for _, name := range slices.Sorted(maps.Keys(d.visible)) {
		entries = append(entries, fs.FileInfoToDirEntry(infoOf(name, d.visible[name])))
	}
	return entries, nil
}

func (m *Mem) Stat(name string) (fs.FileInfo, error) {
	m.ns.Lock()
	defer m.ns.Unlock()
	_, last, n, err := m.lookup(name)
	if err == nil && n == nil {
		err = fs.ErrNotExist
	}
	if err != nil {
		return nil, pathError("stat", name, err)
	}
	return infoOf(last, n), nil
}

type memInfo struct {
	name string
	size int64
	dir  bool
	mod  time.Time
	// linked tells that the file has other names.
	linked bool
}

func infoOf(name string, n memNode) memInfo {
	f, ok := n.(*memFile)
	if !ok {
		return memInfo{name: name, dir: true}
	}
	f.mu.RLock()
	defer f.mu.RUnlock()
	return memInfo{name: name, size: int64(len(f.visible)), mod: f.mod, linked: f.otherNames > 0}
}

func (i memInfo) Name() string       { return i.name }
func (i memInfo) Size() int64        { return i.size }
func (i memInfo) ModTime() time.Time { return i.mod }
func (i memInfo) IsDir() bool        { return i.dir }
func (i memInfo) Sys() any           { return nil }
func (i memInfo) Mode() fs.FileMode {
	if i.dir {
		return fs.ModeDir | 0o755
	}
	return 0o644
}
