// SPDX-License-Identifier: Apache-2.0

package vfs

import (
	"sync/atomic"
	"time"
)

// ReadTimer finds reads that do not return, without reading the clock for each. Reads count in one of two
// generations, and Pending starts a new one whenever the older has ended.
type ReadTimer struct {
	current atomic.Int32
	running [2]atomic.Int32
	// switched is when the current generation began. Only Pending uses it.
	switched time.Time
}

// Pending returns for how long at least the oldest read has been running. Only one goroutine may call it.
func (r *ReadTimer) Pending(now time.Time) time.Duration {
	older := 1 - r.current.Load()
	if r.running[older].Load() > 0 {
		return now.Sub(r.switched)
	}

	r.current.Store(older)
	r.switched = now
	return 0
}

// FS returns a file system whose reads are timed.
func (r *ReadTimer) FS(fsys FS) FS { return &timedFS{FS: fsys, timer: r} }

// begin returns the counter that the read must lower when it ends.
func (r *ReadTimer) begin() *atomic.Int32 {
	running := &r.running[r.current.Load()]
	running.Add(1)
	return running
}

type timedFS struct {
	FS
	timer *ReadTimer
}

func (t *timedFS) Create(name string) (File, error) { return t.timed(t.FS.Create(name)) }
func (t *timedFS) Open(name string) (File, error)   { return t.timed(t.FS.Open(name)) }
func (t *timedFS) OpenRW(name string) (File, error) { return t.timed(t.FS.OpenRW(name)) }

func (t *timedFS) timed(f File, err error) (File, error) {
	if err != nil {
		return nil, err
	}
	return &timedFile{File: f, timer: t.timer}, nil
}

type timedFile struct {
	File
	timer *ReadTimer
}

func (f *timedFile) ReadAt(p []byte, off int64) (int, error) {
	running := f.timer.begin()
	defer running.Add(-1)
	return f.File.ReadAt(p, off)
}

func (f *timedFile) Load(off, n int64) {
	running := f.timer.begin()
	defer running.Add(-1)
	f.File.Load(off, n)
}
