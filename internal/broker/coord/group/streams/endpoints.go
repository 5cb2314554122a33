// SPDX-License-Identifier: Apache-2.0

package streams

import (
	"cmp"
	"math"
	"slices"

	"github.com/cespare/xxhash/v2"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/broker/coord/group/record"
)

// endpoints tell applications which of their instances can answer queries about which partitions. They
// are immutable.
type endpoints struct {
	list []kmsg.StreamsGroupHeartbeatResponsePartitionsByUserEndpoint
	// epoch is a hash of the list, and 0 for an empty one. Clients only send it back.
	//
	// Differs from Kafka, which counts changes in memory: after a change of coordinator the same number
	// can stand for another list.
	epoch int32
}

func (g *Group) currentEndpoints() *endpoints {
	if g.endpoints != nil {
		return g.endpoints
	}
	e := &endpoints{list: []kmsg.StreamsGroupHeartbeatResponsePartitionsByUserEndpoint{}}
	for _, m := range g.sorted() {
		if m.Endpoint == nil {
			continue
		}
		endpoint := kmsg.Endpoint{Host: m.Endpoint.Host, Port: m.Endpoint.Port}
		at := kmsg.StreamsGroupHeartbeatResponsePartitionsByUserEndpoint{UserEndpoint: endpoint}
		all := m.assigned.listed(false)
		at.ActivePartitions = g.sourcePartitions(all[active])
		for _, p := range g.sourcePartitions(slices.Concat(all[standby], all[warmup])) {
			standby := kmsg.StreamsGroupHeartbeatResponsePartitionsByUserEndpointStandbyPartition(p)
			at.StandbyPartitions = append(at.StandbyPartitions, standby)
		}
		e.list = append(e.list, at)
	}
	if len(e.list) > 0 {
		encoded := (&kmsg.StreamsGroupHeartbeatResponse{PartitionsByUserEndpoint: e.list}).AppendTo(nil)
		e.epoch = 1 + int32(xxhash.Sum64(encoded)%math.MaxInt32)
	}
	g.endpoints = e
	return e
}

type topicPartitions = kmsg.StreamsGroupHeartbeatResponsePartitionsByUserEndpointActivePartition

// sourcePartitions returns the partitions that tasks read. A source may have fewer partitions than its
// subtopology has tasks (KAFKA-20885).
func (g *Group) sourcePartitions(list []record.Tasks) (all []topicPartitions) {
	l, subs := g.topology.layoutIn(g.image()), g.topology.Subtopologies
	for _, ts := range list {
		byID := func(s record.Subtopology, id string) int { return cmp.Compare(s.SubtopologyID, id) }
		i, ok := slices.BinarySearchFunc(subs, ts.Subtopology, byID)
		if !ok {
			continue
		}
		for _, topic := range sources(&subs[i]) {
			if n, _ := slices.BinarySearch(ts.Partitions, l.existing[topic]); n > 0 {
				all = append(all, topicPartitions{Topic: topic, Partitions: ts.Partitions[:n]})
			}
		}
	}
	return all
}
