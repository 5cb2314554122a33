// SPDX-License-Identifier: Apache-2.0

package streams

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Describe describes the group. written is its written version, which has what is not stored; it may be nil.
func (g *Group) Describe(written *Group, withDescription bool) kmsg.StreamsGroupDescribeResponseGroup {
	l := cmp.Or(written, g).live
	d := kmsg.NewStreamsGroupDescribeResponseGroup()
	d.Group = g.id
	d.State = g.StateName()
	d.Epoch = g.state.Epoch
	d.AssignmentEpoch = g.targetEpoch
	d.AssignorName, d.Topology = new(assignorName), g.describeTopology()
	for _, m := range g.sorted() {
		x := kmsg.StreamsGroupDescribeResponseGroupMember{
			MemberID: m.id, MemberEpoch: m.epoch, InstanceID: m.InstanceID, RackID: m.RackID,
			ClientID: m.ClientID, ClientHost: m.ClientHost,
			TopologyEpoch: m.TopologyEpoch, ProcessID: m.ProcessID,
			Assignment: m.assigned.assignment(), TargetAssignment: g.targets[m.id].assignment(),
		}
		if e := m.Endpoint; e != nil {
			x.UserEndpoint = &kmsg.StreamsGroupDescribeResponseGroupMemberUserEndpoint{Host: e.Host, Port: e.Port}
		}
		for _, t := range m.ClientTags {
			x.ClientTags = append(x.ClientTags, kmsg.StreamsGroupDescribeResponseGroupMemberClientTag{Key: t.Key, Value: t.Value})
		}
		if c := l.sessions[m.id]; c != nil {
			x.TaskOffsets, x.TaskEndOffsets = listOffsets(c.offsets), listOffsets(c.endOffsets)
		}
		d.Members = append(d.Members, x)
	}
	if withDescription {
		const notStored, available = 1, 3
		d.TopologyDescriptionStatus = notStored
		if l.description != nil {
			d.TopologyDescriptionStatus = available
			d.TopologyDescription = (*kmsg.StreamsGroupDescribeResponseGroupTopologyDescription)(l.description)
		}
	}
	return d
}

func listOffsets(offsets map[task]int64) (all []kmsg.TaskOffset) {
	for _, t := range slices.SortedFunc(maps.Keys(offsets), task.compare) {
		all = append(all, kmsg.TaskOffset{SubtopologyID: t.subtopology, Partition: t.partition, Offset: offsets[t]})
	}
	return all
}

// describeTopology includes the numbers of partitions of internal topics once the group is ready.
func (g *Group) describeTopology() *kmsg.StreamsGroupDescribeResponseGroupTopology {
	d := &kmsg.StreamsGroupDescribeResponseGroupTopology{Subtopologies: []kmsg.StreamsGroupDescribeResponseGroupTopologySubtopology{}}
	if g.topology == nil {
		return d
	}
	l := g.topology.layoutIn(g.image())
	internal := func(topics []kmsg.TopicInfo) []kmsg.TopicInfo {
		topics = slices.SortedFunc(slices.Values(topics), byTopic)
		if l.problem == nil {
			for i := range topics {
				topics[i].NumPartitions = l.internal[topics[i].Topic]
			}
		}
		return topics
	}
	d.Epoch = g.topology.Epoch
	for _, s := range g.topology.Subtopologies {
		d.Subtopologies = append(d.Subtopologies, kmsg.StreamsGroupDescribeResponseGroupTopologySubtopology{
			SubtopologyID:         s.SubtopologyID,
			SourceTopics:          slices.Sorted(slices.Values(s.SourceTopics)),
			RepartitionSinkTopics: slices.Sorted(slices.Values(s.RepartitionSinkTopics)),
			StateChangelogTopics:  internal(s.StateChangelogTopics), RepartitionSourceTopics: internal(s.RepartitionSourceTopics),
		})
	}
	return d
}

// askInterval is the time between two requests to members for the description of the topology.
const askInterval = 30 * time.Second

// askForDescription tells whether this response is to ask for the description.
func (s *step) askForDescription(m *member) bool {
	if s.live.description != nil || m.TopologyEpoch != s.topology.Epoch || s.now.Before(s.live.askAfter) {
		return false
	}
	s.live.askAfter = s.now.Add(askInterval)
	return true
}

// SetDescription keeps the processors and stores of the topology (KIP-1331) for Describe. The request
// must be valid (see ValidateDescription).
//
// Differs from Kafka, which needs a Java plugin to store them. Here they are in memory, and a new
// coordinator asks a member again.
func (g *Group) SetDescription(req *kmsg.StreamsGroupTopologyDescriptionUpdateRequest) error {
	if _, err := g.find(req.MemberID, nil); err != nil {
		return err
	}
	epoch := int32(-1)
	if g.topology != nil {
		epoch = g.topology.Epoch
	}
	if g.topology == nil || req.TopologyEpoch != epoch {
		return invalid("Topology epoch %d does not match the group's current topology epoch %d.", req.TopologyEpoch, epoch)
	}
	g.live.description = new(req.TopologyDescription)
	return nil
}
