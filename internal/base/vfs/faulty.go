// SPDX-License-Identifier: Apache-2.0

package vfs

import (
	"cmp"
	"errors"
	"io"
	"io/fs"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
)

// Op is a kind of call; a Rule takes several, joined by |.
type Op uint32

const (
	OpCreate Op = 1 << iota // Create and Link
	OpOpen                  // Open and OpenRW
	OpRemove                // Remove and RemoveAll
	OpRename                // the rule's path is matched with both names
	OpMkdir
	OpList
	OpStat // Stat, Size and Usage
	OpSyncDir
	OpSyncFS
	OpLock
	OpRead
	OpWrite
	OpTruncate
	OpSync // Sync, Datasync and WriteRange
	OpPreallocate
	OpClose

	// AnyOp has all calls, AnyChange those that change or sync files and directories.
	AnyOp     = OpClose<<1 - 1
	AnyChange = OpCreate | OpRemove | OpRename | OpMkdir | OpSyncDir | OpSyncFS | OpWrite | OpTruncate | OpSync | OpPreallocate
)

var opNames = [...]string{"create", "open", "remove", "rename", "mkdir", "list", "stat", "syncdir", "syncfs",
	"lock", "read", "write", "truncate", "sync", "preallocate", "close"}

func (o Op) String() string {
	var names []string
	for i, n := range opNames {
		if o&(1<<i) != 0 {
			names = append(names, n)
		}
	}
	return strings.Join(names, "|")
}

// Call is a call of an FS or a File.
type Call struct {
	Op     Op
	Path   string
	Path2  string // Rename's new name
	Off, N int64  // of Read, Write, WriteRange, Preallocate; N of Truncate is the size
	Direct bool   // It is a write of a DirectFile.
}

// Rule makes calls fail or wait. The zero Rule applies to all calls, and does nothing.
type Rule struct {
	Ops Op
	// Path is a pattern for filepath.Match. It is matched with the last element of the
	// name, or with the whole name if the pattern has a separator.
	Path string
	// Direct restricts the rule to the writes of a DirectFile.
	Direct bool
	// From is the number of the first matching call that the rule applies to, counted
	// from 1; Times is to how many it applies, 0: to all.
	From, Times int64
	// OneIn applies the rule at random to one call in so many (see Faulty.Seed).
	OneIn int64
	// Err is what the call returns, wrapped in a *fs.PathError.
	Err error
	// Partial makes a failing read or write transfer half of the data.
	Partial bool
	// Before is called before the call, whether it fails or not. It can sleep to delay
	// the call.
	Before func(Call)
}

// Faulty forwards calls to another FS, unless a rule makes them fail or the limit of space
// is reached. It is safe for concurrent use. While a limit is set, the FS below must only be
// written through it.
type Faulty struct {
	fs FS

	mu    sync.Mutex // guards the rest; a leaf, not held while Before runs
	rules []*activeRule
	rng   func(n int64) int64
	trace func(Call)
	calls int64
	space int64 // that is left; below zero: no limit
	// reserved has the results of Reserved.
	reserved map[string]int64
}

type activeRule struct {
	Rule
	seen, applied int64
}

// NewFaulty returns a Faulty without rules and limit.
func NewFaulty(below FS) *Faulty { return &Faulty{fs: below, space: -1, reserved: map[string]int64{}} }

// Add adds a rule and returns a function that removes it. If several rules with errors
// apply to a call, it returns the error of the first one.
func (f *Faulty) Add(r Rule) (lift func()) {
	a := &activeRule{Rule: r}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.rules = append(f.rules, a)
	return func() {
		f.mu.Lock()
		defer f.mu.Unlock()
		for i, x := range f.rules {
			if x == a {
				f.rules = append(f.rules[:i:i], f.rules[i+1:]...)
				return
			}
		}
	}
}

// Clear removes all rules and the limit of space.
func (f *Faulty) Clear() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.rules, f.space = nil, -1
}

// FailCall makes the i-th call of the given kinds from now on fail with err (1 is the next
// one), and all later ones too if forever is set.
func (f *Faulty) FailCall(i int64, ops Op, err error, forever bool) (lift func()) {
	r := Rule{Ops: ops, From: i, Times: 1, Err: err}
	if forever {
		r.Times = 0
	}
	return f.Add(r)
}

// Seed sets the random numbers for Rule.OneIn: rng returns a number in [0, n).
func (f *Faulty) Seed(rng func(n int64) int64) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.rng = rng
}

// Trace makes Faulty call fn for every call, in order. fn must not use the FS. Trace(nil)
// ends that.
func (f *Faulty) Trace(fn func(Call)) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.trace = fn
}

// Calls returns the number of calls so far. A test that makes each call fail gets their
// number from a run without rules.
func (f *Faulty) Calls() int64 {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.calls
}

// Limit sets the free space to n bytes. Writes that need more fill it and fail with ENOSPC;
// removing and truncating files frees space. A negative n removes the limit.
func (f *Faulty) Limit(n int64) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.space = n
}

// enter counts and traces a call, and applies the rules.
func (f *Faulty) enter(c Call) (partial bool, err error) {
	f.mu.Lock()
	f.calls++
	if f.trace != nil {
		f.trace(c)
	}
	var before []func(Call)
	for _, r := range f.rules {
		if !r.matches(c) {
			continue
		}
		r.seen++
		if r.seen < r.From || (r.Times > 0 && r.applied >= r.Times) || (r.OneIn > 1 && (f.rng == nil || f.rng(r.OneIn) != 0)) {
			continue
		}
		r.applied++
		if r.Before != nil {
			before = append(before, r.Before)
		}
		if err == nil && r.Err != nil {
			err, partial = &fs.PathError{Op: c.Op.String(), Path: c.Path, Err: r.Err}, r.Partial
		}
	}
	f.mu.Unlock()
	for _, fn := range before {
		fn(c)
	}
	return partial, err
}

func (r *Rule) matches(c Call) bool {
	if (r.Ops != 0 && r.Ops&c.Op == 0) || (r.Direct && !c.Direct) {
		return false
	}
	return r.Path == "" || r.matchesName(c.Path) || (c.Path2 != "" && r.matchesName(c.Path2))
}

func (r *Rule) matchesName(name string) bool {
	if !strings.ContainsRune(filepath.ToSlash(r.Path), '/') {
		name = filepath.Base(name)
	}
	ok, err := filepath.Match(r.Path, name)
	return ok && err == nil
}

func (f *Faulty) do(op Op, name string, call func() error) error {
	if _, err := f.enter(Call{Op: op, Path: name}); err != nil {
		return err
	}
	return call()
}

func (f *Faulty) openWith(op Op, name string, open func(string) (File, error)) (File, error) {
	if _, err := f.enter(Call{Op: op, Path: name}); err != nil {
		return nil, err
	}
	file, err := open(name)
	if err != nil {
		return nil, err
	}
	return &faultyFile{File: file, f: f, syncs: newSyncs()}, nil
}

func (f *Faulty) Create(name string) (File, error) { return f.openWith(OpCreate, name, f.fs.Create) }
func (f *Faulty) OpenRW(name string) (File, error) { return f.openWith(OpOpen, name, f.fs.OpenRW) }
func (f *Faulty) Open(name string) (File, error)   { return f.openWith(OpOpen, name, f.fs.Open) }

func (f *Faulty) Remove(name string) error {
	return f.do(OpRemove, name, func() error { return f.freeing(name, f.fs.Remove) })
}

func (f *Faulty) RemoveAll(name string) error {
	return f.do(OpRemove, name, func() error { return f.freeing(name, f.fs.RemoveAll) })
}

// freeing calls remove, and frees the space of what it removes.
func (f *Faulty) freeing(name string, remove func(string) error) error {
	var size int64
	if f.limited() {
		size = treeSize(f.fs, name)
	}
	if err := remove(name); err != nil {
		return err
	}
	f.release(size)
	return nil
}

func (f *Faulty) Rename(oldName, newName string) error {
	if _, err := f.enter(Call{Op: OpRename, Path: oldName, Path2: newName}); err != nil {
		return err
	}
	var size int64
	if f.limited() && filepath.Clean(oldName) != filepath.Clean(newName) {
		size = treeSize(f.fs, newName)
	}
	if err := f.fs.Rename(oldName, newName); err != nil {
		return err
	}
	f.release(size)
	return nil
}

func (f *Faulty) Link(oldName, newName string) error {
	return f.do(OpCreate, newName, func() error { return f.fs.Link(oldName, newName) })
}

func (f *Faulty) MkdirAll(name string) error {
	return f.do(OpMkdir, name, func() error { return f.fs.MkdirAll(name) })
}
func (f *Faulty) SyncDir(dir string) error {
	return f.do(OpSyncDir, dir, func() error { return f.fs.SyncDir(dir) })
}

// SyncFS loses the unsynced writes if a rule makes it fail with another error than
// ErrUnsupported. So does a failing sync of a file.
func (f *Faulty) SyncFS(dir string) error {
	_, err := f.enter(Call{Op: OpSyncFS, Path: dir})
	if err == nil {
		return f.fs.SyncFS(dir)
	}
	if !errors.Is(err, ErrUnsupported) {
		f.failSyncFS(dir)
	}
	return err
}

func (f *Faulty) failSyncFS(dir string) {
	if below, ok := f.fs.(interface{ failSyncFS(dir string) }); ok {
		below.failSyncFS(dir)
	}
}

// WriteBack is forwarded, and not counted as a call.
func (f *Faulty) WriteBack(dir string) { f.fs.WriteBack(dir) }

// CacheID is forwarded, and not counted as a call.
func (f *Faulty) CacheID(dir string) string { return f.fs.CacheID(dir) }

func (f *Faulty) List(dir string) (entries []fs.DirEntry, err error) {
	err = f.do(OpList, dir, func() error { entries, err = f.fs.List(dir); return err })
	return entries, err
}
func (f *Faulty) Stat(name string) (info fs.FileInfo, err error) {
	err = f.do(OpStat, name, func() error { info, err = f.fs.Stat(name); return err })
	return info, err
}
func (f *Faulty) Lock(name string) (l io.Closer, err error) {
	err = f.do(OpLock, name, func() error { l, err = f.fs.Lock(name); return err })
	return l, err
}

// Usage reports the free space under the limit.
func (f *Faulty) Usage(dir string) (u Usage, err error) {
	err = f.do(OpStat, dir, func() error { u, err = f.fs.Usage(dir); return err })
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.space >= 0 {
		u.Free = min(u.Free, f.space)
	}
	return u, err
}

func (f *Faulty) limited() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.space >= 0
}

// take allocates up to n bytes of the free space and returns how many.
func (f *Faulty) take(n int64) int64 {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.space >= 0 {
		n = min(n, f.space)
		f.space -= n
	}
	return n
}

func (f *Faulty) release(n int64) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.space >= 0 {
		f.space += n
	}
}

func treeSize(fsys FS, name string) int64 {
	info, err := fsys.Stat(name)
	if err != nil {
		return 0
	}
	if !info.IsDir() {
		return info.Size()
	}
	entries, err := fsys.List(name)
	if err != nil {
		return 0
	}
	var sum int64
	for _, e := range entries {
		sum += treeSize(fsys, filepath.Join(name, e.Name()))
	}
	return sum
}

// faultyFile is an open file of a Faulty. Name, DropCache and SysFd are forwarded.
type faultyFile struct {
	File
	f     *Faulty
	syncs *syncs
}

func (h *faultyFile) enter(op Op, off, n int64) (bool, error) {
	return h.f.enter(Call{Op: op, Path: h.Name(), Off: off, N: n})
}

func (h *faultyFile) ReadAt(p []byte, off int64) (int, error) {
	if partial, err := h.enter(OpRead, off, int64(len(p))); err != nil {
		n := 0
		if partial {
			n, _ = h.File.ReadAt(p[:len(p)/2], off)
		}
		return n, err
	}
	return h.File.ReadAt(p, off)
}

func (h *faultyFile) WriteAt(p []byte, off int64) (int, error) {
	partial, err := h.enter(OpWrite, off, int64(len(p)))
	switch {
	case err != nil && !partial:
		return 0, err
	case err != nil:
		p = p[:len(p)/2]
	}
	if h.f.limited() {
		size, serr := h.allocated()
		if serr != nil {
			return 0, serr
		}
		if grow := off + int64(len(p)) - max(size, off); grow > 0 {
			if short := grow - h.f.take(grow); short > 0 {
				p = p[:int64(len(p))-short]
				if err == nil {
					err = &fs.PathError{Op: "write", Path: h.Name(), Err: syscall.ENOSPC}
				}
			}
		}
	}
	n, werr := h.File.WriteAt(p, off)
	if err == nil {
		err = werr
	}
	return n, err
}

func (h *faultyFile) Truncate(size int64) error {
	if _, err := h.enter(OpTruncate, 0, size); err != nil {
		return err
	}
	before := size
	if h.f.limited() {
		var err error
		if before, err = h.allocated(); err != nil {
			return err
		}
	}
	if err := h.File.Truncate(size); err != nil {
		return err
	}
	h.f.setReserved(h.Name(), 0)
	h.f.release(max(0, before-size))
	return nil
}

func (h *faultyFile) Size() (int64, error) {
	if _, err := h.enter(OpStat, 0, 0); err != nil {
		return 0, err
	}
	return h.File.Size()
}

func (h *faultyFile) Sync() error { return h.syncs.do(func() error { return h.syncBy(h.File.Sync) }) }
func (h *faultyFile) Datasync() error {
	return h.syncs.do(func() error { return h.syncBy(h.File.Datasync) })
}

func (h *faultyFile) WriteRange(off, n int64) error {
	return h.syncs.do(func() error {
		if _, err := h.enter(OpSync, off, n); err != nil {
			h.failSync()
			return err
		}
		return h.File.WriteRange(off, n)
	})
}

func (h *faultyFile) syncBy(sync func() error) error {
	_, err := h.enter(OpSync, 0, 0)
	if err == nil {
		return sync()
	}
	h.failSync()
	return err
}

func (h *faultyFile) failSync() {
	if below, ok := h.File.(interface{ failSync() }); ok {
		below.failSync()
	}
}

// Preallocate fails if the limit of space is too low. It takes no space: the writes that
// follow do.
func (h *faultyFile) Preallocate(off, n int64) error {
	if _, err := h.enter(OpPreallocate, off, n); err != nil {
		return err
	}
	h.f.mu.Lock()
	full := h.f.space >= 0 && n > h.f.space
	h.f.mu.Unlock()
	if full {
		return &fs.PathError{Op: "preallocate", Path: h.Name(), Err: syscall.ENOSPC}
	}
	return h.File.Preallocate(off, n)
}

// Close closes the file below even if a rule makes it fail.
func (h *faultyFile) Close() error {
	_, err := h.enter(OpClose, 0, 0)
	err = cmp.Or(err, h.File.Close())
	return err
}
