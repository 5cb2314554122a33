// SPDX-License-Identifier: Apache-2.0

package replica

import (
	"slices"

	"gregor/internal/broker/meta"
	"gregor/internal/broker/storage"
)

// Leftover is a log that was found at the start and has been deleted or set aside.
type Leftover struct {
	Dir    string
	Name   storage.Name
	KeptAt string // where it was set aside; "": it was deleted
	Err    error  // why it is still in its place
}

// Strays handles the logs on disk that img does not assign to this node. It deletes replicas that
// were moved away while the node was down, and calls Config.Stray for the others. Call it as soon
// as img is what the cluster has committed, before any topic can be created again.
func (t *Table) Strays(img *meta.Image, except ...storage.Name) []Leftover {
	t.applying.Lock()
	defer t.applying.Unlock()
	t.caughtUp.Store(true)
	leftovers := t.leftovers
	t.leftovers = nil
	for _, d := range t.dirs {
		for _, n := range d.Logs() {
			if t.Named(n.Topic, n.Partition) != nil || slices.Contains(except, n) {
				continue
			}
			if t.wasMovedAway(img, d, n) {
				leftovers = append(leftovers, Leftover{Dir: d.Path(), Name: n, Err: d.Delete(n)})
			} else if t.config.Stray != nil {
				t.config.Stray(d.Path(), n)
			}
		}
	}
	return leftovers
}

// wasMovedAway tells whether a log is certainly a replica that others have replaced. The removal
// of a replica raises the leader epoch, so a log with the present epoch or a later one shows that
// the metadata have lost something. That log may be the only copy, and so may one of a partition
// without a leader.
func (t *Table) wasMovedAway(img *meta.Image, d *storage.Dir, n storage.Name) bool {
	m := img.Partition(n.Topic, n.Partition)
	if m == nil || m.HasReplica(t.config.NodeID) || m.Leader == meta.NoLeader {
		return false
	}
	id := img.Topic(n.Topic).ID
	if onDisk, err := d.TopicID(n); err != nil || onDisk != id {
		return false
	}
	config := t.config.Topic(img, n.Topic).Log
	config.Delete = false // Retention must not empty a log that is kept.
	log, err := d.Open(n, id, config)
	return err == nil && log.LatestEpoch() < m.LeaderEpoch
}
