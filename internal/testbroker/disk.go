// SPDX-License-Identifier: Apache-2.0

package testbroker

import (
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"sync"
	"syscall"

	"gregor/internal/base/vfs"
	"gregor/internal/config"
)

// disk holds the data of one node. It is safe for concurrent use.
type disk struct {
	dir  string
	size int64 // 0 is no limit.

	mu     sync.Mutex // guards the rest
	random *rand.Rand
	mem    *vfs.Mem    // It is nil on a real disk, and after release.
	files  *vfs.Faulty // Each start gets a new one.
	unfill []func()    // They lift the rules of FillDisk. It is nil unless that is in effect.
}

func newDisk(cfg Config, node int32) *disk {
	d := &disk{size: cfg.DiskBytes, random: rand.New(rand.NewPCG(cfg.Seed, uint64(node-1)))}
	switch {
	case cfg.Dir == "":
		d.dir, d.mem = "/data", vfs.NewMem()
	case cfg.Members > 0:
		d.dir = filepath.Join(cfg.Dir, fmt.Sprintf("data-%d", node))
	default:
		d.dir = filepath.Join(cfg.Dir, "data")
	}
	return d
}

// sizedMem reports its own size, so that the broker does not take the limit for the last free bytes of a huge disk.
type sizedMem struct {
	*vfs.Mem
	size int64
}

func (m sizedMem) Usage(dir string) (vfs.Usage, error) {
	u, err := m.Mem.Usage(dir)
	return vfs.Usage{Total: m.size, Free: max(0, m.size-(u.Total-u.Free))}, err
}

// mount returns the file system for a start, without the faults of the start before.
func (d *disk) mount() *vfs.Faulty {
	d.mu.Lock()
	defer d.mu.Unlock()

	switch {
	case d.mem == nil:
		d.files = vfs.NewFaulty(vfs.OS())
	case d.size == 0:
		d.files = vfs.NewFaulty(d.mem)
	default:
		d.files = vfs.NewFaulty(sizedMem{d.mem, d.size})
	}
	d.unfill = nil
	d.files.Limit(d.roomLocked())
	return d.files
}

// roomLocked returns the argument of Faulty.Limit for a disk that has only the node's own files.
func (d *disk) roomLocked() int64 {
	if d.size == 0 {
		return -1
	}
	u, _ := sizedMem{d.mem, d.size}.Usage("/") // The root exists.
	return u.Free
}

func (d *disk) kill() {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.mem != nil {
		d.mem.Kill()
	}
}

func (d *disk) cutPower() {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.mem != nil {
		d.mem = d.mem.CrashClone(d.random.Int64N)
	}
}

// release frees the files in memory, which take megabytes. Package testing keeps the cleanup functions of a parallel
// test, and with them the node, until the parent test has ended.
func (d *disk) release() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.mem, d.files = nil, nil
	d.unfill = nil
}

// reserveBytes is more than a broker sets aside. It can refuse records while that much is free.
const reserveBytes = 32 << 20

// shortage says why the disk has no room, or returns "".
func (d *disk) shortage() string {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.unfill != nil {
		return "has a disk that the test has filled"
	}
	if d.size == 0 || d.files == nil {
		return ""
	}
	if u, err := d.files.Usage("/"); err == nil && u.Free < min(reserveBytes, d.size/2) {
		return fmt.Sprintf("has %d MiB left of its disk of %d MiB, and refuses records once it is full (start it with a larger disk)",
			u.Free>>20, d.size>>20)
	}
	return ""
}

// Disk returns the file system of the node's latest start.
func (n *Node) Disk() *vfs.Faulty {
	n.disk.mu.Lock()
	defer n.disk.mu.Unlock()
	return n.disk.files
}

// The patterns of files of package storage.
const (
	journalFiles   = "commits.*"
	segmentFiles   = "*.log"
	spaceProbeFile = "gregor-room"
)

// FillDisk simulates a full disk, until FreeDisk or the next start. Without Config.Fast, the broker can use the space that it frees.
func (n *Node) FillDisk() {
	n.note("disk filled")
	d := n.disk
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.files == nil {
		return
	}

	if d.unfill == nil {
		// The journal grows in the background. A file of it that cannot be completed is truncated, which would make room.
		d.refuseLocked(vfs.OpTruncate, journalFiles)
		if n.cluster.cfg.Fast {
			d.keepFullLocked()
		}
	}
	d.files.Limit(0)
}

// keepFullLocked makes a broker refuse records even after it has freed space, as it does by itself within seconds when a log is idle.
func (d *disk) keepFullLocked() {
	d.refuseLocked(vfs.OpPreallocate, spaceProbeFile)
	// The metadata log has a reserve, and must go on. Each pattern matches the names that first differ from its name at one letter.
	for i, letter := range config.MetadataTopic {
		folder := fmt.Sprintf("%s[^%c]*", config.MetadataTopic[:i], letter)
		d.refuseLocked(vfs.OpWrite, filepath.Join(d.dir, folder, segmentFiles))
	}
}

func (d *disk) refuseLocked(op vfs.Op, pattern string) {
	d.unfill = append(d.unfill, d.files.Add(vfs.Rule{Ops: op, Path: pattern, Err: syscall.ENOSPC}))
}

// FreeDisk ends FillDisk.
func (n *Node) FreeDisk() {
	d := n.disk
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.files == nil {
		return
	}

	if d.unfill != nil {
		n.note("disk freed")
	}
	d.files.Limit(d.roomLocked())
	for _, lift := range d.unfill {
		lift()
	}
	d.unfill = nil
}
