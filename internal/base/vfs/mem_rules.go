// SPDX-License-Identifier: Apache-2.0

package vfs

import (
	"strings"
	"sync"
)

// Rules make a Mem behave like the file systems of macOS and Windows, or like SMB. The zero value describes Linux.
type Rules struct {
	NameRules
	// PinsOpenFiles refuses to rename a directory with an open file below it, and to replace an open file. An open
	// file can itself be renamed or removed.
	PinsOpenFiles bool
}

// DrawRules returns the rules for one run of a simulation. rng returns uniform random numbers from [0, n).
func DrawRules(rng func(n int64) int64) Rules {
	return Rules{NameRules{IgnoresCase: rng(2) == 0, ReservesDevices: rng(2) == 0}, rng(2) == 0}
}

// NewMemWith is NewMem for a file system with rules. A CrashClone has the same rules.
func NewMemWith(rules Rules) *Mem {
	m := NewMem()
	m.rules = rules
	return m
}

// spelling returns the key under which entries has a name, or the name itself if there is no such entry.
func (r Rules) spelling(entries map[string]memNode, name string) string {
	if !r.IgnoresCase || entries[name] != nil {
		return name
	}
	for other := range entries {
		if strings.EqualFold(other, name) {
			return other
		}
	}
	return name
}

// pins counts the open handles of each file. It stays empty without the rule PinsOpenFiles.
type pins struct {
	mu      sync.Mutex // a leaf
	handles map[*memFile]int
}

func (m *Mem) pin(h *memHandle, change int) {
	if !m.rules.PinsOpenFiles {
		return
	}

	m.pins.mu.Lock()
	defer m.pins.mu.Unlock()
	if h.generation != m.generation.Load() {
		return // Kill has closed the handle.
	}
	if m.pins.handles == nil {
		m.pins.handles = map[*memFile]int{}
	}
	m.pins.handles[h.f] += change
}

func (m *Mem) unpinAll() {
	m.pins.mu.Lock()
	defer m.pins.mu.Unlock()
	clear(m.pins.handles)
}

// isPinned tells whether n is an open file, or a directory with an open file below it. The caller holds Mem.ns.
func (m *Mem) isPinned(n memNode) bool {
	if !m.rules.PinsOpenFiles {
		return false
	}

	switch n := n.(type) {
	case *memFile:
		m.pins.mu.Lock()
		defer m.pins.mu.Unlock()
		return m.pins.handles[n] > 0
	case *memDir:
		for _, child := range n.visible {
			if m.isPinned(child) {
				return true
			}
		}
	}
	return false
}
