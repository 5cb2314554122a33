// SPDX-License-Identifier: Apache-2.0

package membership

import (
	"runtime"
	"sync"
	"sync/atomic"

	"gregor/internal/base/memory"
	"gregor/internal/broker/meta"
	"gregor/internal/broker/meta/plan"
	"gregor/internal/broker/storage"
)

// MemoryHeadroom exchanges with the other brokers how much memory each has left for new partitions. The zero value knows of none.
type MemoryHeadroom struct {
	peers atomic.Pointer[plan.PeerVitals]
}

// Peers returns the headroom in the last reply to a heartbeat.
func (r *MemoryHeadroom) Peers() []plan.Headroom {
	if peers := r.peers.Load(); peers != nil {
		return peers.Headrooms
	}
	return nil
}

// Beside returns h so that it also reports this broker's headroom, and records the headroom of the other brokers.
func (r *MemoryHeadroom) Beside(h Health, broker int32, image func() *meta.Image) Health {
	return &headroomReporter{Health: h, headroom: r, broker: broker, image: image}
}

type headroomReporter struct {
	Health
	headroom *MemoryHeadroom
	broker   int32
	image    func() *meta.Image

	mu    sync.Mutex // It guards basis.
	basis headroomBasis
}

func (r *headroomReporter) Vitals() (vitals *plan.Vitals, fence bool) {
	budget := memory.Process()
	collections := budget.Collections()
	headroom := plan.Headroom{Broker: r.broker, Bytes: budget.Threshold() - budget.InUse(), Limit: budget.Limit()}
	r.mu.Lock()
	isOutdated := r.basis.update(r.image().PartitionCount(), collections, headroom)
	headroom.Partitions = r.basis.measured
	r.mu.Unlock()
	if isOutdated {
		go runtime.GC()
	}

	vitals, fence = r.Health.Vitals()
	withHeadroom := *vitals
	withHeadroom.Headroom = &headroom
	return &withHeadroom, fence
}

func (r *headroomReporter) Replied(peers *plan.PeerVitals) {
	r.headroom.peers.Store(peers)
	r.Health.Replied(peers)
}

// headroomBasis is how many partitions the memory in use includes. That is measured by a collection, of which an idle node has few.
type headroomBasis struct {
	measured    int // partitions before the last collection
	former      int // partitions at the last heartbeat
	collections int64
	age         int // heartbeats since the last collection
}

// maxAgeWhenFull is the number of heartbeats after which a nearly full broker measures again. The last collection may have
// seen a burst of requests, or logs that were being deleted.
const maxAgeWhenFull = 8

// update is called for each heartbeat. It asks for a collection once a change that matters has ended.
func (b *headroomBasis) update(partitions int, collections int64, headroom plan.Headroom) (isOutdated bool) {
	b.age++
	if collections != b.collections {
		b.measured, b.age = b.former, 0
	}
	change := int64(max(partitions-b.measured, b.measured-partitions)) * storage.BytesPerPartition
	hasChanged := partitions == b.former && change > headroom.Limit/256
	b.former, b.collections = partitions, collections
	return hasChanged || (b.age >= maxAgeWhenFull && headroom.Bytes < headroom.Limit/16)
}
