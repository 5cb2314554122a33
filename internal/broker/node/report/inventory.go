// SPDX-License-Identifier: Apache-2.0

package report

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

func (r *Reporter) currentInventory() *inventory {
	img := r.cfg.Image()
	if kept := r.inventory.Load(); kept != nil && kept.version == img.Version() {
		kept.expiry.Reset(inventoryLifetime)
		return kept
	}
	inv, complete := r.takeInventory(img)
	if complete {
		inv.expiry = time.AfterFunc(inventoryLifetime, func() { r.inventory.Store(nil) })
		if old := r.inventory.Swap(inv); old != nil {
			old.expiry.Stop()
		}
	}
	return inv
}

// takeInventory is not complete while the table lags behind the image.
func (r *Reporter) takeInventory(img *meta.Image) (inv *inventory, complete bool) {
	inv, complete = &inventory{version: img.Version()}, true
	id, replicas := r.cfg.Live.Broker().NodeID, make([]inventoryReplica, 0, img.PartitionCount())
	for t := range img.Topics() {
		from := len(replicas)
		for i, state := range t.Partitions() {
			if p := r.cfg.Table.ByID(t.ID, i); p != nil {
				replicas = append(replicas, inventoryReplica{
					Partition: p, index: i, leads: state.Leader == id, underReplicated: len(state.ISR) < len(state.Replicas),
				})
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
