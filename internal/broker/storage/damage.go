// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"maps"
	"sync"
)

// knownDamage has the places of a log's damage that have been reported, and may still be there.
type knownDamage struct {
	mu     sync.Mutex // It is a leaf.
	places map[damagedPlace]bool
}

type damagedPlace struct {
	path string
	pos  int64
}

// add returns whether the place is new.
func (k *knownDamage) add(place damagedPlace) bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.places[place] {
		return false
	}

	if k.places == nil {
		k.places = map[damagedPlace]bool{}
	}
	k.places[place] = true
	return true
}

func (k *knownDamage) exists() bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	return len(k.places) > 0
}

func (k *knownDamage) files() map[string]bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	paths := map[string]bool{}
	for place := range k.places {
		paths[place.path] = true
	}
	return paths
}

// forget lets damage of a file be reported again, because the file was replaced.
func (k *knownDamage) forget(path string) {
	k.mu.Lock()
	defer k.mu.Unlock()
	maps.DeleteFunc(k.places, func(place damagedPlace, _ bool) bool { return place.path == path })
}

// reportDamage reports damage, each place once.
func (p *repairs) reportDamage(c *CorruptError) {
	if p.damage.add(damagedPlace{path: c.Path, pos: c.Pos}) {
		p.log.dir.cfg.Events.corrupt(p.log.name, c)
	}
}

// Damaged tells whether damage was found that may still be there.
func (l *Log) Damaged() bool { return l.repairs.damage.exists() }
