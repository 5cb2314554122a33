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

// Rooms exchanges with the other brokers how much memory each has left for new partitions. The zero value knows of none.
type Rooms struct {
	peers atomic.Pointer[plan.PeerVitals]
}

// Peers returns the rooms in the last reply to a heartbeat.
func (r *Rooms) Peers() []plan.Room {
	if peers := r.peers.Load(); peers != nil {
		return peers.Rooms
	}
	return nil
}

// Beside returns h so that it also reports this broker's room, and notes those of the others.
func (r *Rooms) Beside(h Health, broker int32, image func() *meta.Image) Health {
	return &roomReporter{Health: h, rooms: r, broker: broker, image: image}
}

type roomReporter struct {
	Health
	rooms  *Rooms
	broker int32
	image  func() *meta.Image

	mu    sync.Mutex // It guards basis.
	basis roomBasis
}

func (r *roomReporter) Vitals() (vitals *plan.Vitals, fence bool) {
	budget := memory.Process()
	r.mu.Lock()
	partitions, isOutdated := r.basis.update(r.image().PartitionCount(), budget.Collections(), budget.Threshold())
	r.mu.Unlock()
	room := plan.Room{Broker: r.broker, Bytes: budget.Threshold() - budget.InUse(), Limit: budget.Limit(), Partitions: partitions}
	if isOutdated {
		go runtime.GC()
	}

	vitals, fence = r.Health.Vitals()
	withRoom := *vitals
	withRoom.Room = &room
	return &withRoom, fence
}

func (r *roomReporter) Replied(peers *plan.PeerVitals) {
	r.rooms.peers.Store(peers)
	r.Health.Replied(peers)
}

// roomBasis is how many partitions the memory in use includes. That is measured by a collection, of which an idle node has few.
type roomBasis struct {
	measured    int // partitions before the last collection
	former      int // partitions at the last heartbeat
	collections int64
}

// update is called for each heartbeat. It asks for a collection once a change that matters has ended.
func (b *roomBasis) update(partitions int, collections, threshold int64) (measured int, isOutdated bool) {
	if collections != b.collections {
		b.measured = b.former
	}
	change := int64(max(partitions-b.measured, b.measured-partitions)) * storage.BytesPerPartition
	isOutdated = partitions == b.former && change > threshold/256
	b.former, b.collections = partitions, collections
	return b.measured, isOutdated
}
