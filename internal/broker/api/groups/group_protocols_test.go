// SPDX-License-Identifier: Apache-2.0

package groups

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/broker/api"
	"gregor/internal/testing/assert"
)

// serveProtocols adds the requests of consumer and streams groups.
func (f *groupFixture) serveProtocols() {
	on := func() bool { return true }
	consumers, streams := &ConsumerGroups{Groups: f.groups, Enabled: on}, &StreamsGroups{Groups: f.groups, Enabled: on}
	var err error
	if f.api, err = api.New(api.Config{}, f.groups.Routes(), consumers.Routes(), streams.Routes()); err != nil {
		f.t.Fatal(err)
	}
}

// joinAs joins a group with the protocol of a type of groups, and returns the error codes of that and of describing the group.
func (f *groupFixture) joinAs(groupType, id, member string) (joined, described int16) {
	if groupType == "consumer" {
		req := kmsg.NewPtrConsumerGroupHeartbeatRequest()
		req.Group, req.MemberID, req.RebalanceTimeoutMillis = id, member, 30_000
		req.SubscribedTopicNames, req.Topics = []string{"orders"}, []kmsg.ConsumerGroupHeartbeatRequestTopic{}
		joined = askGroups[*kmsg.ConsumerGroupHeartbeatResponse](f, 1, req).ErrorCode
		describe := &kmsg.ConsumerGroupDescribeRequest{Groups: []string{id}}
		return joined, askGroups[*kmsg.ConsumerGroupDescribeResponse](f, 1, describe).Groups[0].ErrorCode
	}

	req := kmsg.NewPtrStreamsGroupHeartbeatRequest()
	req.Group, req.MemberID, req.RebalanceTimeoutMillis = id, member, 30_000
	req.ActiveTasks, req.StandbyTasks, req.WarmupTasks = []kmsg.TaskIDs{}, []kmsg.TaskIDs{}, []kmsg.TaskIDs{}
	req.Topology = &kmsg.StreamsGroupHeartbeatRequestTopology{}
	joined = askGroups[*kmsg.StreamsGroupHeartbeatResponse](f, 1, req).ErrorCode
	describe := &kmsg.StreamsGroupDescribeRequest{Groups: []string{id}}
	return joined, askGroups[*kmsg.StreamsGroupDescribeResponse](f, 1, describe).Groups[0].ErrorCode
}

func TestProtocolThatIsTurnedOffServesOnlyItsExistingGroups(t *testing.T) {
	t.Parallel()
	for off, other := range map[string]string{"consumer": "streams", "streams": "consumer"} {
		inGroups(t, func(t *testing.T, f *groupFixture) {
			f.serveProtocols()
			want := func(groupType, id, member string, err error) {
				t.Helper()
				joined, described := f.joinAs(groupType, id, member)
				assert.Equal(t, "join of the "+groupType+" group "+id, kerr.ErrorForCode(joined), err)
				assert.Equal(t, "description of the "+groupType+" group "+id, kerr.ErrorForCode(described), err)
			}
			want(off, "running", "first", nil)
			askGroups[*kmsg.JoinGroupResponse](f, 3, joinRequest("classic", ""))

			f.groups.TurnedOff = []string{off}
			want(off, "running", "second", nil)
			want(off, "new", "first", kerr.UnsupportedVersion)
			want(off, "classic", "first", kerr.UnsupportedVersion)
			want(other, "new", "first", nil)

			f.world.partitions = 0 // __consumer_offsets does not exist.
			want(off, "early", "first", kerr.UnsupportedVersion)
		})
	}
}

func TestOffsetFetchListsUnknownTopicIDsLast(t *testing.T) {
	t.Parallel()
	inGroups(t, func(t *testing.T, f *groupFixture) {
		g := kmsg.NewOffsetFetchRequestGroup()
		g.Group = "g"
		for _, id := range [][16]byte{{9}, f.world.IDOf("orders")} {
			g.Topics = append(g.Topics, kmsg.OffsetFetchRequestGroupTopic{TopicID: id, Partitions: []int32{0}})
		}
		resp := askGroups[*kmsg.OffsetFetchResponse](f, 10, &kmsg.OffsetFetchRequest{Groups: []kmsg.OffsetFetchRequestGroup{g}})
		f.code(resp.Groups[0].Topics[0].Partitions[0].ErrorCode, nil)
		f.code(resp.Groups[0].Topics[1].Partitions[0].ErrorCode, kerr.UnknownTopicID)
	})
}
