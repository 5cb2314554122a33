// SPDX-License-Identifier: Apache-2.0

package sim

import (
	"fmt"
	"path"
	"sync"

	"gregor/internal/base/vfs"
	"gregor/internal/testing/sim/logload"
)

// allocations has the space that a node has reserved for its files, which a disk in memory does not record.
type allocations struct {
	mu   sync.Mutex // guards upTo; a leaf
	upTo map[string]int64
}

func trackAllocations(disk *vfs.Faulty) *allocations {
	a := &allocations{upTo: map[string]int64{}}
	disk.Add(vfs.Rule{Ops: vfs.OpPreallocate | vfs.OpTruncate | vfs.OpCreate | vfs.OpRename, Before: a.note})
	return a
}

func (a *allocations) note(call vfs.Call) {
	a.mu.Lock()
	defer a.mu.Unlock()
	switch call.Op {
	case vfs.OpPreallocate:
		a.upTo[call.Path] = max(a.upTo[call.Path], call.Off+call.N)
	case vfs.OpRename:
		a.upTo[call.Path2] = a.upTo[call.Path]
		delete(a.upTo, call.Path)
	default:
		delete(a.upTo, call.Path)
	}
}

func (a *allocations) of(name string) int64 {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.upTo[name]
}

// files returns the disk space of each of the machine's files.
func (m *machine) files() map[string]int64 {
	files := map[string]int64{}
	for dirs := []string{"/"}; len(dirs) > 0; dirs = dirs[1:] {
		entries, _ := m.mem.List(dirs[0]) // The node may just have removed the directory.
		for _, entry := range entries {
			name := path.Join(dirs[0], entry.Name())
			if entry.IsDir() {
				dirs = append(dirs, name)
			} else if info, err := entry.Info(); err == nil {
				files[name] = max(info.Size(), m.allocations.of(name))
			}
		}
	}
	return files
}

// checkDiskUse is for the workloads of the nemesis, which write a few megabytes at most.
func (c *Cluster) checkDiskUse() {
	const limit = 48 << 20
	for _, m := range c.machines {
		if err := logload.CheckDiskUse(m.files(), limit); err != nil {
			c.checks.report(fmt.Sprintf("node %d: %v", m.id, err))
		}
	}
}
