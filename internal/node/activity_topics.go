// SPDX-License-Identifier: Apache-2.0

package node

import (
	"slices"
	"strings"
	"time"

	"gregor/internal/activity"
	"gregor/internal/meta"
	"gregor/internal/replica"
	"gregor/internal/security/acl"
	"gregor/internal/storage"
)

const (
	inventoryLifetime = 10 * time.Second // after its last use
	topicsPerPass     = 32
)

// inventory lists the replicas that an image assigns to this node. It is immutable. A report's time is that
// of its cache misses, and most of those would be for finding the replicas.
type inventory struct {
	version  int64 // of the image
	topics   []inventoryTopic
	replicas []inventoryReplica
	expiry   *time.Timer
}

type inventoryTopic struct {
	name     string
	from, to int // in replicas
}

type inventoryReplica struct {
	*replica.Partition
	index                  int32
	leads, underReplicated bool
}

func (n *Node) currentInventory() *inventory {
	img := n.Image()
	if kept := n.inventory.Load(); kept != nil && kept.version == img.Version() {
		kept.expiry.Reset(inventoryLifetime)
		return kept
	}
	inv, complete := n.takeInventory(img)
	if complete {
		inv.expiry = time.AfterFunc(inventoryLifetime, func() { n.inventory.Store(nil) })
		if old := n.inventory.Swap(inv); old != nil {
			old.expiry.Stop()
		}
	}
	return inv
}

// takeInventory is not complete while the table lags behind the image.
func (n *Node) takeInventory(img *meta.Image) (inv *inventory, complete bool) {
	inv, complete = &inventory{version: img.Version(), topics: make([]inventoryTopic, 0, img.TopicCount()), replicas: make([]inventoryReplica, 0, img.PartitionCount())}, true
	id := n.live.Broker().NodeID
	for t := range img.Topics() {
		from := len(inv.replicas)
		for i, state := range t.Partitions() {
			if p := n.table.ByID(t.ID, i); p != nil {
				inv.replicas = append(inv.replicas, inventoryReplica{p, i, state.Leader == id, len(state.ISR) < len(state.Replicas)})
			} else if state.HasReplica(id) {
				complete = false
			}
		}
		if to := len(inv.replicas); to > from {
			inv.topics = append(inv.topics, inventoryTopic{strings.Clone(t.Name), from, to}) // the names become neighbours in memory
		}
	}
	return inv, complete
}

// replicaFigures are those that a first pass reads. Its loops are short, so that their cache misses overlap.
type replicaFigures struct {
	log                      *storage.Log // nil: offline
	dir                      *storage.Dir
	highWatermark, end, size int64
}

func readFigures(replicas []inventoryReplica, reused []replicaFigures) []replicaFigures {
	all := slices.Grow(reused[:0], len(replicas))[:len(replicas)]
	for i, r := range replicas {
		all[i].log, all[i].highWatermark = r.Log(), r.HighWatermark()
	}
	for i := range all {
		if f := &all[i]; f.log != nil {
			f.dir, f.end, f.size = f.log.Dir(), f.log.End(), f.log.Size()
		}
	}
	return all
}

func (r inventoryReplica) reported(f *replicaFigures, dirs []*storage.Dir) activity.Replica {
	x := activity.Replica{Partition: r.index, Dir: int16(slices.Index(dirs, f.dir)), Start: activity.Unknown, Stable: activity.Unknown, End: f.end, Size: f.size}
	if r.leads { // what is read later must not overtake the end
		x.Start, x.Stable, x.End = min(f.log.Start(), f.highWatermark), min(r.LastStable(), f.highWatermark), f.highWatermark
		x.BelowMinISR = r.underReplicated && r.Status().UnderMin
	}
	return x
}

// reportTopics opens no log.
func (n *Node) reportTopics(report *activity.Report, rights *acl.Rights, pace *pacer) (damage []activity.Damage) {
	inv, dirs := n.currentInventory(), n.table.Dirs()
	var entry activity.Topic
	var figures []replicaFigures
	for topics := range slices.Chunk(inv.topics, topicsPerPass) {
		pace.step()
		first := topics[0].from
		figures = readFigures(inv.replicas[first:topics[len(topics)-1].to], figures)
		for _, t := range topics {
			if !rights.May(acl.Topic, acl.Describe, t.name) {
				continue
			}
			entry = activity.Topic{Name: t.name, BytesRead: n.metrics.BytesRead(t.name), Retention: activity.Unknown, Replicas: entry.Replicas[:0]}
			for i := t.from; i < t.to; i++ {
				r, f := inv.replicas[i], &figures[i-first]
				if f.log == nil {
					continue
				}
				if len(entry.Replicas) == 0 && rights.May(acl.Topic, acl.DescribeConfigs, t.name) {
					entry.Retention = reportedRetention(f.log.Config())
				}
				entry.Replicas, damage = append(entry.Replicas, r.reported(f, dirs)), appendDamage(damage, r.Partition)
			}
			if len(entry.Replicas) > 0 {
				report.AddTopic(&entry)
			}
		}
	}
	return damage
}

// Image returns the node's metadata.
func (s *Services) Image() *meta.Image { return s.n.Image() }
