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
	collections := budget.Collections()
	room := plan.Room{Broker: r.broker, Bytes: budget.Threshold() - budget.InUse(), Limit: budget.Limit()}
	r.mu.Lock()
	isOutdated := r.basis.update(r.image().PartitionCount(), collections, room)
	room.Partitions = r.basis.measured
	r.mu.Unlock()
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
	age         int // heartbeats since the last collection
}

// maxAgeWhenFull is the number of heartbeats after which a nearly full broker measures again. The last collection may have
// seen a burst of requests, or logs that were being deleted.
const maxAgeWhenFull = 8

// update is called for each heartbeat. It asks for a collection once a change that matters has ended.
func (b *roomBasis) update(partitions int, collections int64, room plan.Room) (isOutdated bool) {
	b.age++
	if collections != b.collections {
		b.measured, b.age = b.former, 0
	}
	change := int64(max(partitions-b.measured, b.measured-partitions)) * storage.BytesPerPartition
	hasChanged := partitions == b.former && change > room.Limit/256
	b.former, b.collections = partitions, collections
	return hasChanged || (b.age >= maxAgeWhenFull && room.Bytes < room.Limit/16)
}
