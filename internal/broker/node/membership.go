// SPDX-License-Identifier: Apache-2.0

package node

import (
	"slices"

	"gregor/internal/broker/membership"
	"gregor/internal/broker/meta"
	"gregor/internal/broker/meta/plan"
	"gregor/internal/broker/node/network"
	"gregor/internal/broker/replica"
	"gregor/internal/broker/replica/partition"
)

// newMembership makes this broker's Membership.
func (h *replicaHost) newMembership() *membership.Membership {
	return membership.New(membership.Config{
		Settings: h.live.Broker, Incarnation: h.entry.Incarnation, Image: h.image.Load, Logs: hostedLogs{h},
		Health:       h.headroom.Beside(h.health, h.live.Broker().NodeID, h.image.Load),
		Registration: h.registration, Endpoints: func() []meta.Endpoint { return network.Endpoints(h.self.advertised()) },
		Registered: h.registeredAgain, Offline: h.dirs.Offline, Cordoned: h.dirs.Cordoned, Misplaced: h.misplacedReplicas,
		QuorumLost: h.quorumLost, Fail: h.state.fail, Failed: h.state.failed, Err: h.state.err, Logger: h.log,
		Online: h.dirs.Online,
	})
}

// newRequests makes the Requests of this broker's partitions.
func (h *replicaHost) newRequests() *membership.Requests {
	return membership.NewRequests(membership.RequestsConfig{
		ReplicasToRemove: h.replicasToRemove,
		Refused: func(topic [16]byte, index int32, c *partition.ISRChange) {
			h.table.Refused(topic, index, c)
		},
		TopicName: func(topic [16]byte) string {
			if t := h.image.Load().TopicByID(topic); t != nil {
				return t.Name
			}
			return ""
		},
		Metrics: h.metrics, Logger: h.logs.Logger(logReplica),
	})
}

// registration is this broker's registration.
func (h *replicaHost) registration() plan.Registration {
	b := h.live.Broker()
	r := plan.Registration{
		ID: b.NodeID, ClusterID: h.entry.Cluster, Incarnation: h.entry.Incarnation,
		Endpoints: network.Endpoints(h.self.advertised()), Rack: b.Rack, Features: h.self.features,
		Clean: h.dirs.CleanShutdownEpoch(), Checked: true, Voter: h.self.asController(), Cordoned: h.dirs.Cordoned(), Dirs: h.dirs.Online(),
		Awaited: h.table.AwaitedDirs(),
	}
	if h.table.DirReturned() {
		r.Clean = -1 // The controller would take the earlier epoch for that of an older copy.
	}
	for _, p := range h.table.Losses() {
		loss := plan.LostEnd
		if p.Gone {
			loss = plan.LostAll
		}
		r.Losses = append(r.Losses, plan.ReplicaLoss{Topic: p.Topic, Partition: p.Partition, Loss: loss})
	}
	return r
}

// misplacedReplicas are the replicas of this broker that are in another directory than in img.
func (h *replicaHost) misplacedReplicas(img *meta.Image) []plan.DirAssignment {
	id := h.live.Broker().NodeID
	var out []plan.DirAssignment
	var t *meta.Topic
	compare := func(p replica.Place, dir meta.UUID) bool {
		if t == nil || t.ID != p.Topic {
			t = img.TopicByID(p.Topic)
		}
		if t == nil {
			return true
		}
		if m := t.Partition(p.Partition); m != nil && m.HasReplica(id) && m.Dir(id) != dir {
			out = append(out, plan.DirAssignment{Dir: dir, Topic: p.Topic, Partition: p.Partition})
		}
		return true
	}
	h.table.Unopened(compare) // These come first, because one may get its log meanwhile.
	h.table.Locations(compare)

	// The controller would take a new disk for an offline directory until the registration has it.
	if self := img.Broker(id); self != nil {
		unregistered := slices.DeleteFunc(h.dirs.Online(), func(dir meta.UUID) bool { return slices.Contains(self.Dirs, dir) })
		out = slices.DeleteFunc(out, func(a plan.DirAssignment) bool { return slices.Contains(unregistered, a.Dir) })
	}

	slices.SortStableFunc(out, func(a, b plan.DirAssignment) int { return slices.Compare(a.Dir[:], b.Dir[:]) })
	return out
}

// registeredAgain sets this broker's new epoch.
func (h *replicaHost) registeredAgain(epoch int64) {
	h.dirs.SetBrokerEpoch(epoch)
	h.table.Registered(epoch)
}
