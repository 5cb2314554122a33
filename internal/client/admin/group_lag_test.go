// SPDX-License-Identifier: Apache-2.0

package admin

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/testing/assert"
)

func TestLagAt(t *testing.T) {
	for _, c := range []struct {
		name, groupType  string
		position         groupPosition
		start, end, want int64
	}{
		{"committed", ClassicGroup, groupPosition{7, -1}, 2, 10, 3},
		{"committed beyond the end", ClassicGroup, groupPosition{12, -1}, 2, 10, 0},
		{"nothing committed", ClassicGroup, groupPosition{-1, -1}, 2, 10, -1},
		{"unknown end", ClassicGroup, groupPosition{7, -1}, 2, -1, -1},
		{"share group with the broker's lag", ShareGroup, groupPosition{4, 1}, 2, 10, 1},
		{"share group that has not started", ShareGroup, groupPosition{-1, -1}, 2, 10, -1},
		{"share group in an empty partition", ShareGroup, groupPosition{-1, -1}, 10, 10, 0},
	} {
		g := &Group{Type: c.groupType}
		assert.Equal(t, c.name+": lag", g.lagAt(c.position, c.start, c.end), c.want)
	}
}

func TestSortMembers(t *testing.T) {
	g := Group{Members: []Member{{ID: "b"}, {ID: "c", InstanceID: new("2")}, {ID: "a"}, {ID: "d", InstanceID: new("1")}}}
	g.SortMembers()
	order := ""
	for _, m := range g.Members {
		order += m.ID
	}
	assert.Equal(t, "order of members", order, "dcab")
}

func TestStreamsMembersOwnTheSourcesOfTheirTasks(t *testing.T) {
	var member kmsg.StreamsGroupDescribeResponseGroupMember
	member.Assignment.ActiveTasks = []kmsg.TaskIDs{{SubtopologyID: "1", Partitions: []int32{2}}}
	g := streamsGroup(kmsg.StreamsGroupDescribeResponseGroup{
		Members: []kmsg.StreamsGroupDescribeResponseGroupMember{member},
		Topology: &kmsg.StreamsGroupDescribeResponseGroupTopology{
			Subtopologies: []kmsg.StreamsGroupDescribeResponseGroupTopologySubtopology{
				{SubtopologyID: "0", SourceTopics: []string{"orders"}},
				{SubtopologyID: "1", RepartitionSourceTopics: []kmsg.TopicInfo{{Topic: "app-repartition"}}},
			},
		},
	})
	assert.Equal(t, "subscription", g.Subscribed, []string{"orders", "app-repartition"})
	assert.Equal(t, "assignment", g.Members[0].Assigned, kadm.TopicsSet{"app-repartition": {2: {}}})
}
