// SPDX-License-Identifier: Apache-2.0

package authorizer

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/security/acl"
)

func (c check) describeTopology(q *kmsg.StreamsGroupTopologyDescriptionUpdateRequest) kmsg.Response {
	return c.needsGroup(q, acl.Read, q.Group)
}

// streamsHeartbeat checks the group and its topics. The right to create internal topics is checked where that is done.
func (c check) streamsHeartbeat(q *kmsg.StreamsGroupHeartbeatRequest) kmsg.Response {
	refuse := func(code int16) kmsg.Response {
		r := kmsg.NewPtrStreamsGroupHeartbeatResponse()
		r.Version, r.ErrorCode, r.Status = q.Version, code, []kmsg.StreamsGroupHeartbeatResponseStatus{}
		return r
	}
	if !c.May(acl.Group, acl.Read, q.Group) {
		return refuse(groupRefused)
	}
	if q.Topology != nil {
		for _, s := range q.Topology.Subtopologies {
			if c.hidesSubtopology(s.SourceTopics, s.RepartitionSinkTopics, s.RepartitionSourceTopics, s.StateChangelogTopics) {
				return refuse(kerr.TopicAuthorizationFailed.Code)
			}
		}
	}
	return nil
}

func (c check) hidesSubtopology(sources, sinks []string, repartition, changelogs []kmsg.TopicInfo) bool {
	return slices.ContainsFunc(slices.Concat(sources, sinks), c.isHidden) ||
		slices.ContainsFunc(slices.Concat(repartition, changelogs), func(t kmsg.TopicInfo) bool { return c.isHidden(t.Topic) })
}

// describeStreamsGroups hides a whole group if its topology has a topic that the client may not know of.
func (c check) describeStreamsGroups(q *kmsg.StreamsGroupDescribeRequest) (kmsg.Response, func(kmsg.Response)) {
	refused := take(&q.Groups, func(id *string) bool { return !c.May(acl.Group, acl.Describe, *id) })
	refusal := func(id string, code int16, why *string) kmsg.StreamsGroupDescribeResponseGroup {
		g := kmsg.NewStreamsGroupDescribeResponseGroup()
		g.Group, g.ErrorCode, g.ErrorMessage = id, code, why
		return g
	}
	hidden := func(s kmsg.StreamsGroupDescribeResponseGroupTopologySubtopology) bool {
		return c.hidesSubtopology(s.SourceTopics, s.RepartitionSinkTopics, s.RepartitionSourceTopics, s.StateChangelogTopics)
	}
	return nil, func(resp kmsg.Response) {
		r := resp.(*kmsg.StreamsGroupDescribeResponse)
		for i := range r.Groups {
			if g := &r.Groups[i]; g.Topology != nil && slices.ContainsFunc(g.Topology.Subtopologies, hidden) {
				*g = refusal(g.Group, kerr.TopicAuthorizationFailed.Code, new("The group has topics that the client may not describe."))
			}
		}
		for _, id := range refused {
			r.Groups = append(r.Groups, refusal(id, groupRefused, nil))
		}
	}
}
