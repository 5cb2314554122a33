// SPDX-License-Identifier: Apache-2.0

package vfs

import (
	"io"
	"io/fs"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

// Mem is a file system in memory that simulates power cuts.
//
// A file has its visible content, its durable content and the list of writes
// that are pending between the two. A directory has the same for its entries.
// Sync and Datasync of a file, SyncDir of a directory and SyncFS of a tree apply
// the pending changes to the durable side. CrashClone draws for each pending
// change whether it reached the disk.
//
// A removed file can be used while it is open, as on Unix. One mutex guards all
// directories; each file has its own for its content, locked after it.
type Mem struct {
	freeze     sync.RWMutex // read lock: writes and syncs of files; lock: Kill and CrashClone; locked first
	ns         sync.Mutex   // guards all directories, locks, seq and cacheID
	root       *memDir
	locks      map[string]*memLock
	seq        int64 // of the last change of a directory
	cacheID    string
	failures   atomic.Int64 // failed syncs of all files
	reported   atomic.Int64 // how many of them SyncFS has reported; it reports each once
	used       atomic.Int64
	generation atomic.Int64 // incremented by Kill: handles of earlier generations fail
	now        func() time.Time
	rules      Rules
	pins       pins
}

// memTotal is the size of the disk that Usage reports: more than tests write.
const memTotal = 1 << 50

// NewMem returns an empty file system. Its root directory exists and is
// durable; "." and "/" both mean the root.
func NewMem() *Mem {
	return &Mem{root: newMemDir(), locks: map[string]*memLock{}, now: time.Now}
}

// WriteBack does nothing.
func (m *Mem) WriteBack(string) {}

// CacheID returns the value of the last SetCacheID, or "".
func (m *Mem) CacheID(string) string {
	m.ns.Lock()
	defer m.ns.Unlock()
	return m.cacheID
}

// SetCacheID sets the value that CacheID returns. A CrashClone has "".
func (m *Mem) SetCacheID(id string) {
	m.ns.Lock()
	defer m.ns.Unlock()
	m.cacheID = id
}

func (m *Mem) Lock(name string) (io.Closer, error) {
	m.ns.Lock()
	defer m.ns.Unlock()
	d, last, n, err := m.lookup(name)
	if err != nil {
		return nil, pathError("lock", name, err)
	}
	key := strings.Join(split(name), "/")
	if m.rules.IgnoresCase {
		key = strings.ToLower(key)
	}
	if m.locks[key] != nil {
		return nil, pathError("lock", name, ErrLocked)
	}
	if n == nil {
		m.change(&nameOp{to: d, toName: last, node: &memFile{fs: m, mod: m.now(), clean: true}})
	}
	m.reported.Store(m.failures.Load())
	l := &memLock{m: m, key: key}
	m.locks[key] = l
	return l, nil
}

type memLock struct {
	m   *Mem
	key string
}

func (l *memLock) Close() error {
	l.m.ns.Lock()
	defer l.m.ns.Unlock()
	if l.m.locks[l.key] != l {
		return fs.ErrClosed
	}
	delete(l.m.locks, l.key)
	return nil
}

func (m *Mem) Usage(dir string) (Usage, error) {
	if _, err := m.Stat(dir); err != nil {
		return Usage{}, err
	}
	return Usage{Total: memTotal, Free: memTotal - m.used.Load()}, nil
}
