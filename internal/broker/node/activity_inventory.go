// SPDX-License-Identifier: Apache-2.0

package node

import (
	"sync/atomic"
	"time"

	"gregor/internal/broker/meta"
	"gregor/internal/broker/replica"
	"gregor/internal/broker/storage"
	"gregor/internal/diagnose/activity"
)

const inventoryLifetime = 10 * time.Second // after its last use

// inventory lists the replicas that an image assigns to this node, by the buckets of a report. A report's time is
// that of its cache misses, and most of those would be for finding the replicas. Only its field cache changes.
type inventory struct {
	version int64 // of the image
	buckets [activity.Buckets][]inventoryTopic
	expiry  *time.Timer
	cache   atomic.Pointer[bucketCache]
}

type inventoryTopic struct {
	name     string
	version  *storage.Version
	replicas []inventoryReplica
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
	inv, complete = &inventory{version: img.Version()}, true
	id, replicas := n.live.Broker().NodeID, make([]inventoryReplica, 0, img.PartitionCount())
	for t := range img.Topics() {
		from := len(replicas)
		for i, state := range t.Partitions() {
			if p := n.table.ByID(t.ID, i); p != nil {
				replicas = append(replicas, inventoryReplica{p, i, state.Leader == id, len(state.ISR) < len(state.Replicas)})
			} else if state.HasReplica(id) {
				complete = false
			}
		}
		if own := replicas[from:]; len(own) > 0 {
			bucket := &inv.buckets[activity.BucketOf(t.Name)]
			*bucket = append(*bucket, inventoryTopic{t.Name, own[0].TopicVersion(), own})
		}
	}
	return inv, complete
}
