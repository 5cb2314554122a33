// SPDX-License-Identifier: Apache-2.0

package replica

import (
	"fmt"
	"slices"

	"gregor/internal/broker/meta"
	"gregor/internal/broker/storage"
)

// A log directory is outdated if it is older than what its broker has confirmed: a restored
// backup or snapshot, the disk of a cloned machine, or one that was missing for a start. Its
// logs are undamaged and lack acknowledged records, so they are reported as lost (Losses).

// dirHistory is what a directory says about its own age when the broker starts.
type dirHistory struct {
	id         meta.UUID
	cleanEpoch int64 // the broker epoch of its clean stop; 0 or less: there was none, or before a registration
	generation storage.Generation
	dated      bool // generation could be read
}

// outdated tells whether the directory is older than the last registration of its broker.
func (h dirHistory) outdated(registered *meta.Broker) bool {
	if h.cleanEpoch > 0 && h.cleanEpoch < registered.Epoch {
		return true
	}
	if !h.dated || h.generation.Number >= registered.Generation {
		return false
	}
	if slices.Contains(registered.Dirs, h.id) {
		return true
	}
	// A directory that failed during the last run has confirmed nothing since, and one without
	// a generation is new.
	return h.generation.Number > 0 && h.generation.BrokerEpoch < registered.Epoch
}

// lastEpoch is the last broker epoch under which the directory was used; 0 or less: it is not known.
func (h dirHistory) lastEpoch() int64 { return max(h.cleanEpoch, h.generation.BrokerEpoch) }

func historyOf(d *storage.Dir) dirHistory {
	generation, err := d.Generation()
	return dirHistory{id: d.ID(), cleanEpoch: d.PreviousBrokerEpoch(), generation: generation, dated: err == nil}
}

// findOutdatedDirs compares the directories with the registration of the previous process. It is
// called for each image until this process has registered, because the previous one may still
// run, on the original of a copied disk. applying is held.
func (t *Table) findOutdatedDirs(img *meta.Image) {
	if t.caughtUp.Load() {
		return
	}
	registered := img.Broker(t.config.NodeID)
	if !t.compared {
		t.compared = true
		t.previous = registered
	}
	if registered == nil || t.previous == nil || registered.Epoch != t.previous.Epoch {
		return
	}
	for _, d := range t.dirs {
		if t.outdated[d] || !t.histories[d].outdated(registered) {
			continue
		}
		t.outdated[d] = true
		for _, p := range t.All() {
			if log := p.log.Load(); log != nil && log.Dir() == d {
				p.markOutdated(log)
			}
		}
	}
}

func (p *Partition) markOutdated(log *storage.Log) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.standing.FoundOutdated(max(log.LatestEpoch(), p.role.Load().epoch))
}

// OutdatedDirs returns the directories that were found to be older than what this broker had
// confirmed before its start.
func (t *Table) OutdatedDirs() []*storage.Dir {
	t.applying.Lock()
	defer t.applying.Unlock()
	return slices.DeleteFunc(slices.Clone(t.dirs), func(d *storage.Dir) bool { return !t.outdated[d] })
}

// Progress returns a number that changes when records are appended.
func (t *Table) Progress() int64 {
	var ends int64
	for _, p := range t.All() {
		ends += p.LogEnd()
	}
	return ends
}

// RaiseGeneration durably writes a generation to all online directories that is higher than
// theirs and than that of self, this broker's registration, and returns it. It erases the
// evidence of an outdated directory, so the controller must know the Losses. Calls must not
// overlap.
func (t *Table) RaiseGeneration(self *meta.Broker) (int64, error) {
	t.generation = max(t.generation, self.Generation) + 1
	for _, d := range t.dirs {
		if d.Err() != nil {
			continue
		}
		if err := d.SetGeneration(storage.Generation{BrokerEpoch: self.Epoch, Number: t.generation}); err != nil {
			return 0, fmt.Errorf("%s: %w", d.Path(), err)
		}
	}
	return t.generation, nil
}
