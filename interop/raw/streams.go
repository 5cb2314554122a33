// SPDX-License-Identifier: Apache-2.0

package raw

import (
	"github.com/twmb/franz-go/pkg/kmsg"
)

// noPlugin is the reason for the differences about descriptions of topologies.
const noPlugin = "Descriptions of the topologies of streams groups are asked for and kept. Kafka does that only with a plugin."

const repeatedTasks = "A member gets its tasks again if it may have missed the response that had them. Kafka sends them only once."

// afterRevocation matches the heartbeats in which the first member reports that it has given a task back.
const afterRevocation = `MemberID:"a" MemberEpoch:2 .*Partitions:\[0\]`

// streamsGroups takes streams groups through their states, which generated requests do not reach.
func (r *Run) streamsGroups() {
	type (
		heartbeat   = kmsg.StreamsGroupHeartbeatRequest
		subtopology = kmsg.StreamsGroupHeartbeatRequestTopologySubtopology
		copartition = kmsg.StreamsGroupHeartbeatRequestTopologySubtopologyCopartitionGroup
	)
	send := func(q *heartbeat) {
		r.both(func(*Broker) frame { return frameOf(q) })
		describe := frameOf(&kmsg.StreamsGroupDescribeRequest{Version: 1, Groups: []string{q.Group}, IncludeTopologyDescription: true})
		// Several members are in the order of a hash table.
		if d, ok := r.Kafka.ask(describe).resp.(*kmsg.StreamsGroupDescribeResponse); !ok || len(d.Groups[0].Members) < 2 {
			r.both(func(*Broker) frame { return describe })
		}
	}
	beat := func(member string, epoch int32, active ...int32) *heartbeat {
		none := []kmsg.TaskIDs{}
		q := &heartbeat{
			Version:                1,
			Group:                  "streams",
			MemberID:               member,
			MemberEpoch:            epoch,
			RebalanceTimeoutMillis: -1,
			ActiveTasks:            none,
			StandbyTasks:           none,
			WarmupTasks:            none,
		}
		if len(active) > 0 {
			q.ActiveTasks = []kmsg.TaskIDs{{SubtopologyID: "0", Partitions: active}}
		}
		return q
	}
	join := func(id, member string, s subtopology) *heartbeat {
		q := beat(member, 0)
		s.SubtopologyID, q.Group, q.RebalanceTimeoutMillis, q.ProcessID = "0", id, 60_000, &member
		q.Topology = &kmsg.StreamsGroupHeartbeatRequestTopology{Subtopologies: []subtopology{s}}
		return q
	}
	reads := func(topics ...string) subtopology { return subtopology{SourceTopics: topics} }
	for _, q := range []*heartbeat{
		beat("a", 1), beat("a", -1),
		join("streams", "a", reads(orders)), beat("a", 2, 0, 1), beat("a", 2, 7), beat("a", 9), beat("b", 2),
		join("streams", "b", reads(inbox)),
		join("streams", "b", reads(orders)), beat("a", 2, 0, 1), beat("a", 2, 0), beat("a", 2, 0), beat("b", 3), beat("b", 1),
		beat("a", -1), beat("b", 3, 1), beat("b", -1),
		join("streams-internal", "a", reads("__consumer_offsets")),
		join("streams-illegal", "a", reads("a/b")),
		join("streams-missing", "a", reads("streams-source")),
		join("streams-unequal", "a", subtopology{
			SourceTopics:      []string{inbox, orders},
			CopartitionGroups: []copartition{{SourceTopics: []int16{0, 1}}},
		}),
		join("streams-changelog", "a", subtopology{
			SourceTopics:         []string{orders},
			StateChangelogTopics: []kmsg.TopicInfo{{Topic: compacted}},
		}),
	} {
		send(q)
	}
}
