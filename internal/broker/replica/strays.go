// SPDX-License-Identifier: Apache-2.0

package replica

import (
	"slices"

	"gregor/internal/broker/meta"
	"gregor/internal/broker/storage"
)

// Leftover is a log that no partition uses, and that has been deleted, set aside or kept.
type Leftover struct {
	Dir    string
	Name   storage.Name
	KeptAt string // where it is now; "": it was deleted
	// Unproven tells that it has become a kept log, because nothing proves that it may be deleted.
	Unproven bool
	Err      error // why it is still in its place
}

// Strays deletes or keeps the logs on disk that img does not assign to this node, and calls Config.Stray for those that must
// stay in their place. It returns the older copies that were set aside at the start. Call it as soon as img is what the
// cluster has committed, before any topic can be created again.
func (t *Table) Strays(img *meta.Image, except ...storage.Name) []Leftover {
	t.applying.Lock()
	defer t.applying.Unlock()
	t.caughtUp.Store(true)
	defer t.kept.takeFormer(true)

	for _, d := range t.Dirs() {
		for _, n := range d.Logs() {
			if slices.Contains(except, n) || t.uses(d, n) {
				continue
			}
			if err := t.clearName(img, d, n); err != nil && t.config.Stray != nil {
				t.config.Stray(d.Path(), n)
			}
		}
	}

	leftovers := t.leftovers
	t.leftovers = nil
	return leftovers
}

// uses tells whether a log on disk is that of a hosted partition, or may be another copy of it.
func (t *Table) uses(d *storage.Dir, n storage.Name) bool {
	p := t.Named(n.Topic, n.Partition)
	if p == nil {
		return false
	}
	id, err := d.TopicID(n)
	return p.dir() == d || err != nil || id == p.id || id == meta.UUID{}
}
