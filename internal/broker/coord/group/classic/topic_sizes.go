// SPDX-License-Identifier: Apache-2.0

package classic

import (
	"encoding/binary"
	"maps"
	"slices"

	"gregor/internal/protocol/fields"
)

// A static member that returns causes a rebalance if a subscribed topic has more partitions than at the last rebalance.
//
// Otherwise only the leader starts that rebalance, when it sees its metadata change. A leader that restarts sees no change, and nobody
// would read the new partitions. The assignment does not tell how large a topic was, because an assignor may leave partitions out. So
// a group with static members stores the sizes of its topics with each assignment, where the next coordinator finds them too.
//
// A running leader may have metadata that is minutes old. For example, a topic grows from 2 to 6 partitions, and a rolling restart
// begins with a follower. The group rebalances, and the leader assigns the 2 partitions that it knows. The size 6 is therefore stored
// as unconfirmed, and the leader's own return causes one more rebalance.
//
// Differs from Kafka, where the member keeps its assignment.

// Partitions returns the number of partitions that a topic has now, or 0 if there is no such topic.
type Partitions func(topic string) int32

// topicSize is the size of a subscribed topic at the last rebalance.
type topicSize struct {
	partitions int32
	// isUnconfirmed is set if the leader may not have known of all these partitions.
	isUnconfirmed bool
}

// sizesFor returns the sizes to store with a new assignment, or nil if the group needs none.
func (g *Group) sizesFor(assignment map[string][]byte, current Partitions) map[string]topicSize {
	if len(g.static) == 0 || len(g.topics) == 0 {
		return nil
	}
	assigned := map[string]int32{}
	for _, ofMember := range assignment {
		AddAssignedSizes(ofMember, assigned)
	}

	sizes := make(map[string]topicSize, len(g.topics))
	for topic := range g.topics {
		partitions := max(current(topic), assigned[topic])
		former, wasSubscribed := g.sizes[topic]
		isNews := wasSubscribed && (former.isUnconfirmed || partitions > former.partitions)
		isKnownToLeader := assigned[topic] == partitions || g.byID[g.leader].hasJustStarted
		sizes[topic] = topicSize{partitions: partitions, isUnconfirmed: isNews && !isKnownToLeader}
	}
	return sizes
}

// lacksPartitions tells whether the assignment may lack partitions that the group would not get without a rebalance, now that the
// member has returned.
func (g *Group) lacksPartitions(returned *member, current Partitions) bool {
	for topic, size := range g.sizes {
		if current(topic) > size.partitions || (size.isUnconfirmed && returned.id == g.leader) {
			return true
		}
	}
	return false
}

// sizesOfAssignment stands in for the sizes of a record that has none, such as Kafka's. Partitions that are never assigned then
// cause one rebalance.
func (g *Group) sizesOfAssignment() map[string]topicSize {
	if len(g.static) == 0 || len(g.topics) == 0 {
		return nil
	}
	assigned, sizes := g.TopicSizes(), map[string]topicSize{}
	for topic := range g.topics {
		sizes[topic] = topicSize{partitions: assigned[topic]}
	}
	return sizes
}

// encodeSizes returns the content of tagTopicSizes:
//
//	| n i32 | (topic string | partitions i32 | unconfirmed i8) ... |
func encodeSizes(sizes map[string]topicSize) []byte {
	b := binary.BigEndian.AppendUint32(nil, uint32(len(sizes)))
	for _, topic := range slices.Sorted(maps.Keys(sizes)) {
		b = binary.BigEndian.AppendUint16(b, uint16(len(topic)))
		b = append(b, topic...)
		b = binary.BigEndian.AppendUint32(b, uint32(sizes[topic].partitions))
		var unconfirmed byte
		if sizes[topic].isUnconfirmed {
			unconfirmed = 1
		}
		b = append(b, unconfirmed)
	}
	return b
}

// decodeSizes returns nil for malformed content.
func decodeSizes(b []byte) map[string]topicSize {
	r, sizes := fields.Reader{B: b}, map[string]topicSize{}
	for range r.Elements(uint64(r.Uint32()), 7) {
		topic := string(r.Take(int(r.Uint16())))
		sizes[topic] = topicSize{partitions: r.Int32(), isUnconfirmed: r.Byte() != 0}
	}
	if r.Bad {
		return nil
	}
	return sizes
}
