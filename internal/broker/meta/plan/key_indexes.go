// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"slices"

	"gregor/internal/broker/meta"
)

// A leader whose key index is incomplete scans for reads by key, and cannot judge conditions. So, by the brokers' vitals:
//
//	K1  Such a replica is elected after the others that are fit to lead, but before one with gaps or a failing disk.
//	K2  If it leads a conditional topic for some seconds, it hands over to a member whose index is complete.
//	K3  A reassignment removes no member with a complete index until the members that stay have confirmed theirs. Silence is
//	    no confirmation, because a new replica of a tiered topic can join the ISR before its broker's next heartbeat.
//
// An index is derived from the log, so no rule keeps a replica out of the ISR or waits for a broker that is down.

// KeyIndexes is what a broker reports about its key indexes. Each list has at most MaxIncomplete replicas.
type KeyIndexes struct {
	// Incomplete are the replicas whose index lacks more than the newest records.
	Incomplete []IndexedReplica `json:"incomplete,omitempty"`
	// Stalling are the leaders of conditional topics whose index has been incomplete for some seconds.
	Stalling []IndexedReplica `json:"stalling,omitempty"`
	// Confirmed are in sync and have a complete index, in partitions from which a reassignment is to remove a replica.
	Confirmed []IndexedReplica `json:"confirmed,omitempty"`
}

// IndexedReplica names a replica of the reporting broker.
type IndexedReplica struct {
	Topic     meta.UUID `json:"topic"`
	Partition int32     `json:"partition"`
}

func (v ClusterVitals) keyIndexes(broker int32) KeyIndexes {
	if v[broker] == nil {
		return KeyIndexes{}
	}
	return v[broker].KeyIndexes
}

// lacksKeyIndex tells whether a replica reports an incomplete index, or may be missing from a full list of those.
func (s *partitionChange) lacksKeyIndex(t *meta.Topic, index, r int32) bool {
	incomplete := s.vitals().keyIndexes(r).Incomplete
	if len(incomplete) >= MaxIncomplete {
		return keyMode(s.img, t.Name).Indexed()
	}
	return slices.Contains(incomplete, IndexedReplica{t.ID, index})
}

// readyToLead applies K1 on top of fitToLead.
func (s *partitionChange) readyToLead(t *meta.Topic, index int32, p *meta.Partition, r int32) bool {
	return s.fitToLead(t, index, p, r) && !s.lacksKeyIndex(t, index, r)
}

// betterIndexed returns the leader that K2 chooses, which is mostly the present one.
func (s *partitionChange) betterIndexed(t *meta.Topic, index int32, p *meta.Partition) int32 {
	if slices.Contains(s.vitals().keyIndexes(p.Leader).Stalling, IndexedReplica{t.ID, index}) {
		for _, r := range p.ISR {
			if r != p.Leader && s.readyToLead(t, index, p, r) {
				return r
			}
		}
	}
	return p.Leader
}

// waitsForKeyIndexes applies K3.
func (s *partitionChange) waitsForKeyIndexes(t *meta.Topic, index int32, p *meta.Partition, staying []int32) bool {
	isMember := func(r int32) bool { return p.InSync(r) && s.mayLead(p, r) }
	hasIndex := func(r int32) bool { return isMember(r) && !s.lacksKeyIndex(t, index, r) }
	isUnconfirmed := func(r int32) bool {
		return isMember(r) && !slices.Contains(s.vitals().keyIndexes(r).Confirmed, IndexedReplica{t.ID, index})
	}
	return keyMode(s.img, t.Name).Indexed() && slices.ContainsFunc(p.Removing, hasIndex) && slices.ContainsFunc(staying, isUnconfirmed)
}
