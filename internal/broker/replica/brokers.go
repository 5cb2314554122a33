// SPDX-License-Identifier: Apache-2.0

package replica

import (
	"maps"
	"time"

	"gregor/internal/broker/meta"
	"gregor/internal/broker/replica/partition"
)

// knownBroker is what partitions need to know about a broker.
type knownBroker struct {
	epoch int64 // partition.NoBroker: unregistered, fenced or stopping
	rack  string
	// registered is also set for a broker that is out of service.
	registered bool
}

// learnBrokers notes which brokers are in service, and updates the partitions led here.
func (t *Table) learnBrokers(r *round, d *meta.Delta) {
	if len(d.Brokers) == 0 {
		return
	}
	known := maps.Clone(*t.brokers.Load())
	changed := false
	for _, id := range d.Brokers {
		now := knownBroker{epoch: partition.NoBroker}
		if b := d.New.Broker(id); b != nil {
			now.rack, now.registered = b.Rack, true
			if b.Active() {
				now.epoch = b.Epoch
			}
		}
		if was, ok := known[id]; !ok || was != now {
			known[id], changed = now, true
		}
	}
	if !changed {
		return
	}
	t.brokers.Store(&known)
	for _, p := range t.All() {
		r.add(p, func() error {
			p.mu.Lock()
			defer p.mu.Unlock()
			if p.leader != nil {
				p.updateBrokerEpochs(time.Now())
				p.publishRole()
			}
			return nil
		})
	}
}

// brokerEpoch is the epoch of a broker that is alive, else partition.NoBroker.
func (t *Table) brokerEpoch(id int32) int64 {
	if b, ok := (*t.brokers.Load())[id]; ok {
		return b.epoch
	}
	return partition.NoBroker
}

// Registered sets the epoch under which this node is registered. It does not fetch
// before, because leaders would refuse it.
func (t *Table) Registered(epoch int64) {
	t.fetchers.registered(epoch)
	t.repairs.start()
}
