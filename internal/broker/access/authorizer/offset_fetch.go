// SPDX-License-Identifier: Apache-2.0

package authorizer

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/security/acl"
)

// fetchOffsets checks a request that has one group up to version 7, and a list of groups from then on.
func (c check) fetchOffsets(q *kmsg.OffsetFetchRequest) (kmsg.Response, func(kmsg.Response)) {
	if q.Version < 8 {
		return c.fetchOffsetsOfOne(q)
	}

	refused := take(&q.Groups, func(g *kmsg.OffsetFetchRequestGroup) bool { return !c.May(acl.Group, acl.Describe, g.Group) })
	topics := make(map[string][]kmsg.OffsetFetchResponseGroupTopic, len(q.Groups)) // refused, by group
	for i := range q.Groups {
		g := &q.Groups[i]
		take(&g.Topics, func(t *kmsg.OffsetFetchRequestGroupTopic) bool {
			code := topicRefused
			if q.Version >= 10 && c.isUnknown(&t.Topic, t.TopicID) {
				code = kerr.UnknownTopicID.Code
			} else if c.May(acl.Topic, acl.Describe, t.Topic) {
				return false
			}

			rt := kmsg.OffsetFetchResponseGroupTopic{Topic: t.Topic, TopicID: t.TopicID}
			for _, p := range t.Partitions {
				rt.Partitions = append(rt.Partitions, kmsg.OffsetFetchResponseGroupTopicPartition{
					Partition:   p,
					Offset:      -1,
					LeaderEpoch: -1,
					Metadata:    new(string),
					ErrorCode:   code,
				})
			}
			topics[g.Group] = append(topics[g.Group], rt)
			return true
		})
	}

	return nil, func(resp kmsg.Response) {
		r := resp.(*kmsg.OffsetFetchResponse)
		for i := range r.Groups {
			g := &r.Groups[i]
			if g.ErrorCode != 0 {
				continue
			}

			// Where the request names no topics, those of others are left out.
			g.Topics = slices.DeleteFunc(g.Topics, func(t kmsg.OffsetFetchResponseGroupTopic) bool {
				return !c.quietly().May(acl.Topic, acl.Describe, t.Topic)
			})
			g.Topics = append(g.Topics, topics[g.Group]...)
			delete(topics, g.Group)
		}

		for _, g := range refused {
			r.Groups = append(r.Groups, kmsg.OffsetFetchResponseGroup{Group: g.Group, ErrorCode: groupRefused})
		}
	}
}

func (c check) fetchOffsetsOfOne(q *kmsg.OffsetFetchRequest) (kmsg.Response, func(kmsg.Response)) {
	if !c.May(acl.Group, acl.Describe, q.Group) {
		r := q.ResponseKind().(*kmsg.OffsetFetchResponse)
		r.ErrorCode = groupRefused
		if q.Version < 2 { // has no such field
			r.Topics = refusedOffsets(q.Topics, groupRefused)
		}
		return r, nil
	}
	refused := take(&q.Topics, func(t *kmsg.OffsetFetchRequestTopic) bool { return !c.May(acl.Topic, acl.Describe, t.Topic) })
	return nil, func(resp kmsg.Response) {
		r := resp.(*kmsg.OffsetFetchResponse)
		if r.ErrorCode != 0 {
			return
		}
		r.Topics = slices.DeleteFunc(r.Topics, func(t kmsg.OffsetFetchResponseTopic) bool { return c.quietly().isHidden(t.Topic) })
		r.Topics = append(r.Topics, refusedOffsets(refused, topicRefused)...)
	}
}

func refusedOffsets(topics []kmsg.OffsetFetchRequestTopic, code int16) (out []kmsg.OffsetFetchResponseTopic) {
	for _, t := range topics {
		rt := kmsg.OffsetFetchResponseTopic{Topic: t.Topic}
		for _, p := range t.Partitions {
			rt.Partitions = append(rt.Partitions, kmsg.OffsetFetchResponseTopicPartition{
				Partition:   p,
				Offset:      -1,
				LeaderEpoch: -1,
				Metadata:    new(string),
				ErrorCode:   code,
			})
		}
		out = append(out, rt)
	}
	return out
}
