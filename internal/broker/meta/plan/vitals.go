// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"maps"
	"net/netip"
	"slices"
	"time"

	"gregor/internal/broker/meta"
	"gregor/internal/diagnose/condition"
)

// SlowFactor is how many times longer than those of other brokers a disk must take before it gives way to them.
const SlowFactor = 4

// Vitals are what a broker reports about itself in each heartbeat. They are immutable.
type Vitals struct {
	// DiskDelay is the longest that one of its disks has taken to answer in the last seconds.
	DiskDelay  time.Duration         `json:"disk_delay_ns"`
	Conditions []condition.Condition `json:"conditions,omitempty"`
	// StayFenced asks not to be unfenced: a disk blocks the broker, or is slow and not yet compared with the others.
	StayFenced bool `json:"stay_fenced,omitempty"`
	// Incomplete has at most MaxIncomplete replicas.
	Incomplete []IncompleteReplica `json:"incomplete,omitempty"`
	// Damaged has at most MaxIncomplete replicas too.
	Damaged []DamagedReplica `json:"damaged,omitempty"`
	// MoreIncomplete tells that the lists may lack replicas: one is full, or the broker has not looked at its logs since its start.
	MoreIncomplete bool `json:"more_incomplete,omitempty"`
	// KeyIndexes is empty unless the broker has topics with gregor.keys.
	KeyIndexes KeyIndexes `json:"key_indexes,omitzero"`
	// Headroom is nil if the broker has not reported it.
	Headroom *Headroom `json:"room,omitempty"`
	// Addresses are those of the broker's network interfaces. They are reported only in the first minutes after its start.
	Addresses []netip.Addr `json:"addresses,omitempty"`
}

// GivesWayEarly tells whether acknowledgements may be waiting for the controller to act on these vitals.
func (v *Vitals) GivesWayEarly() bool {
	return slices.ContainsFunc(v.Conditions, func(c condition.Condition) bool { return c.GivesWayEarly })
}

// Headroom is the memory that a broker has left for new partitions.
type Headroom struct {
	Broker int32 `json:"broker"`
	Bytes  int64 `json:"bytes"`
	Limit  int64 `json:"limit"`
	// Partitions is how many the cluster had when Bytes was measured.
	Partitions int `json:"partitions"`
}

// MaxIncomplete bounds the size of a heartbeat. A replica that is not reported still lets no reader pass over its gaps.
const MaxIncomplete = 1000

// IncompleteReplica is a replica whose log has gaps that are under repair.
type IncompleteReplica struct {
	Topic     meta.UUID `json:"topic"`
	Partition int32     `json:"partition"`
	// Better are the replicas that were seen to have records which this one lacks.
	Better []int32 `json:"better,omitempty"`
}

// DamagedReplica is a replica whose log has damage that is not repaired yet.
type DamagedReplica struct {
	Topic     meta.UUID `json:"topic"`
	Partition int32     `json:"partition"`
	// Awaited are the replicas that may have the records, and have not answered.
	Awaited []int32 `json:"awaited,omitempty"`
	// Final tells that the replica leads, and has found that no other replica has the records.
	Final bool `json:"final,omitempty"`
}

// PeerVitals are what the reply to a heartbeat tells about the other brokers. They are immutable.
type PeerVitals struct {
	// InService is the number of other brokers in service. The delays are the smallest and the upper median of theirs.
	InService     int           `json:"in_service"`
	QuickestDelay time.Duration `json:"quickest_delay_ns"`
	MedianDelay   time.Duration `json:"median_delay_ns"`
	// Conditions include those of fenced brokers.
	Conditions []condition.Condition `json:"conditions,omitempty"`
	// Headrooms has an entry for each other broker that is in service.
	Headrooms []Headroom `json:"rooms,omitempty"`
	// Addresses has Vitals.Addresses by broker.
	Addresses map[int32][]netip.Addr `json:"addresses,omitempty"`
	// Successors is the result of the function Successors.
	Successors []meta.Leadership `json:"successors,omitempty"`
}

// ClusterVitals are the current vitals by broker.
type ClusterVitals map[int32]*Vitals

// Complete tells whether every broker in service has reported. That is not so just after a change of the controller.
func (v ClusterVitals) Complete(img *meta.Image) bool {
	for b := range img.Brokers() {
		if b.Active() && v[b.ID] == nil {
			return false
		}
	}
	return true
}

// PeersOf sums up the vitals of all brokers but one. It returns nil unless they are complete.
func (v ClusterVitals) PeersOf(img *meta.Image, self int32) *PeerVitals {
	if !v.Complete(img) {
		return nil
	}

	peers := &PeerVitals{}
	var delays []time.Duration
	for b := range img.Brokers() {
		if b.ID == self || v[b.ID] == nil {
			continue
		}
		peers.Conditions = append(peers.Conditions, v[b.ID].Conditions...)
		if b.Active() {
			delays = append(delays, v[b.ID].DiskDelay)
		}
		if headroom := v[b.ID].Headroom; headroom != nil && b.Active() {
			peers.Headrooms = append(peers.Headrooms, *headroom)
		}
		if addresses := v[b.ID].Addresses; len(addresses) > 0 {
			if peers.Addresses == nil {
				peers.Addresses = map[int32][]netip.Addr{}
			}
			peers.Addresses[b.ID] = addresses
		}
	}

	if len(delays) > 0 {
		slices.Sort(delays)
		peers.InService = len(delays)
		peers.QuickestDelay = delays[0]
		peers.MedianDelay = delays[len(delays)/2]
	}
	return peers
}

// Impaired returns the brokers that report a failure or an incomplete replica, in order. A saturated disk is no failure.
func (v ClusterVitals) Impaired() []int32 {
	isFailure := func(c condition.Condition) bool { return c.Kind != condition.DiskSaturated }
	return without(slices.Sorted(maps.Keys(v)), func(id int32) bool {
		return len(v[id].Incomplete)+len(v[id].KeyIndexes.Stalling) == 0 && !slices.ContainsFunc(v[id].Conditions, isFailure)
	})
}

// incomplete returns what a broker reports about the gaps of its replica, or nil.
func (v ClusterVitals) incomplete(broker int32, topic meta.UUID, partition int32) *IncompleteReplica {
	if v[broker] == nil {
		return nil
	}
	for i := range v[broker].Incomplete {
		if r := &v[broker].Incomplete[i]; r.Partition == partition && r.Topic == topic {
			return r
		}
	}
	return nil
}

// damaged returns what a broker reports about the damage of its replica, or nil.
func (v ClusterVitals) damaged(broker int32, topic meta.UUID, partition int32) *DamagedReplica {
	if v[broker] == nil {
		return nil
	}
	for i := range v[broker].Damaged {
		if r := &v[broker].Damaged[i]; r.Partition == partition && r.Topic == topic {
			return r
		}
	}
	return nil
}

func (v ClusterVitals) conditionsOf(id int32) []condition.Condition {
	if v[id] == nil {
		return nil
	}
	return v[id].Conditions
}

// silence returns for how long from has not reached to, or 0 if it reports no such thing.
func (v ClusterVitals) silence(from, to int32) time.Duration {
	for _, c := range v.conditionsOf(from) {
		if c.Kind == condition.Unreachable && c.Peer == to {
			return c.Delay
		}
	}
	return 0
}

func (v ClusterVitals) isStarved(id int32) bool {
	return slices.ContainsFunc(v.conditionsOf(id), func(c condition.Condition) bool { return c.Kind == condition.Starved })
}
