// SPDX-License-Identifier: Apache-2.0

package group

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/broker/coord/group/record"
	"gregor/internal/broker/coord/group/streams"
)

func TestStreamsInternalTopics(t *testing.T) {
	t.Parallel()
	joinWith := func(partitions int32, sources ...string) func(*record.Subtopology) {
		return func(s *record.Subtopology) {
			s.SourceTopics, s.RepartitionSourceTopics[0].NumPartitions = sources, partitions
			s.CopartitionGroups = []record.CopartitionGroup{
				{SourceTopics: []int16{0, 1}[:len(sources)], RepartitionSourceTopics: []int16{0}},
			}
		}
	}
	for _, c := range []struct {
		name, topics string
		change       func(*record.Subtopology)
		status       int8
		create       string
	}{
		{"no source", "a 1", joinWith(0), streams.MissingSourceTopics, ""},
		{"as the source", "in 3", joinWith(0), streams.MissingInternalTopics, "log 3,re 3"},
		{"one exists", "in 3,re 3", joinWith(0), streams.MissingInternalTopics, "log 3"},
		{"fixed", "in 3", joinWith(7), streams.MissingInternalTopics, "log 7,re 7"},
		{"as the joined topic", "in 3,a 2", joinWith(0, "a"), streams.MissingInternalTopics, "log 2,re 2"},
		{"unequal sources", "in 3,a 2,b 3", joinWith(0, "a", "b"), streams.IncorrectlyPartitionedTopics, ""},
		{"fixed and unequal", "in 3,a 2", joinWith(7, "a"), streams.IncorrectlyPartitionedTopics, ""},
		{"wrong changelog", "in 3,log 2", joinWith(0), streams.IncorrectlyPartitionedTopics, ""},
		{"too many tasks", "in 3", joinWith(math.MaxInt32), streams.IncorrectlyPartitionedTopics, ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := newStreamsRig(t, 1)
			r.setTopics(strings.Split(c.topics, ",")...)
			c.change(&r.topology[1])
			a := r.thread("a", "p")
			r.settle(a)
			a.wantStatus(c.status)
			a.wantTasks("[] [] []")
			var create []string
			for _, topic := range a.last.Missing {
				create = append(create, fmt.Sprint(topic.Topic, " ", topic.NumPartitions))
			}
			if state := r.described().State; strings.Join(create, ",") != c.create || state != "NotReady" {
				t.Fatalf("%s, creates %v", state, create)
			}
			r.setTopics(append(create, strings.Split(c.topics, ",")...)...)
			r.settle(a)
			if state := r.described().State; (state == "Stable") != (c.create != "") {
				t.Errorf("%s with the topics", state)
			}
		})
	}
}

func TestStreamsWarmups(t *testing.T) {
	t.Parallel()
	r := newStreamsRig(t, 4)
	r.set.Warmups = 1
	a, b := r.thread("a", "p"), r.thread("b", "q")
	for range 8 { // it makes progress, but lags
		b.restored += 100
		r.pass(r.set.Heartbeat)
		r.settle(a, b)
	}
	r.failOver(true)
	r.settle(a, b)
	a.wantTasks("[0_0 0_1 1_0 1_1 1_2 1_3] [] []")
	b.wantTasks("[0_2 0_3] [] [1_2]")

	b.restored = 990
	r.wantError(b.beat(), nil)
	b.restored = 0
	r.settle(a, b)
	b.wantTasks("[0_2 0_3 1_2] [] [1_3]")

	r.pass(4 * r.set.Heartbeat) // without progress
	r.settle(a, b)
	b.wantTasks("[0_2 0_3 1_2 1_3] [] []")

	old := r.thread("c", "r")
	old.always = func(q *streamsBeat) { q.Version = 0 }
	r.settle(a, b, old)
	old.wantTasks("[1_1 1_3] [] []")
}

func TestStreamsStandbyInAnotherZoneTakesOver(t *testing.T) {
	t.Parallel()
	r := newStreamsRig(t, 1)
	r.set.Standbys, r.set.RackTags, r.set.InitialDelay = 1, []string{"zone"}, time.Second
	var all []*streamThread
	for i, zone := range []string{"x", "x", "x", "", "y"} {
		th := r.thread(fmt.Sprint(i), fmt.Sprint(i))
		if zone != "" {
			th.always = func(q *streamsBeat) {
				q.ClientTags = []kmsg.StreamsGroupHeartbeatRequestClientTag{{Key: "zone", Value: zone}}
			}
		}
		all = append(all, th)
	}
	r.settle(all...)
	all[3].wantStatus(streams.AssignmentDelayed, streams.MissingClientTags)
	r.pass(time.Second)
	r.settle(all...)
	all[1].wantTasks("[1_0] [] []")
	all[4].wantTasks("[] [1_0] []")
	r.wantError(all[1].leave(-1), nil)
	r.settle(all[4])
	all[4].wantTasks("[1_0] [] []")
}

func TestStreamsStaticMember(t *testing.T) {
	t.Parallel()
	r := newStreamsRig(t, 1)
	a, next := r.thread("a", "p"), r.thread("next", "p")
	a.always = func(q *streamsBeat) { q.InstanceID = new("i") }
	next.always = a.always
	r.settle(a)
	epoch := a.epoch
	r.wantError(next.beat(), kerr.UnreleasedInstanceID)
	r.wantError(a.leave(-2), nil)
	r.wantError(next.beat(), nil)
	next.wantTasks("[0_0 1_0] [] []")
	if next.epoch != epoch {
		t.Errorf("epoch %d, want no rebalance after %d", next.epoch, epoch)
	}
	a.epoch = epoch
	r.wantError(a.beat(), kerr.FencedInstanceID)
}

func TestStreamsRemovesMemberThatKeepsItsTasks(t *testing.T) {
	t.Parallel()
	r := newStreamsRig(t, 1)
	a, b := r.thread("a", "p"), r.thread("b", "q")
	r.settle(a)
	r.settle(b)
	r.wantError(a.beat(), nil)
	r.pass(29 * time.Second)
	r.wantError(a.beat(), nil)
	r.settle(b)
	b.wantTasks("[] [] []")
	r.pass(time.Second)
	r.wantError(a.beat(), kerr.UnknownMemberID)
	r.settle(b)
	b.wantTasks("[0_0 1_0] [] []")
	if reports := fmt.Sprint(r.s.group("app").(*streams.Group).History().Reports()); !strings.Contains(reports, "did not give back") {
		t.Errorf("the rebalances are %s", reports)
	}
}

func TestStreamsRepeatsLostRevocationOfUnopenedTasks(t *testing.T) {
	t.Parallel()
	// The heartbeat whose response is lost lists the owned tasks only if the member has not reported them yet.
	for _, reported := range []bool{true, false} {
		r := newStreamsRig(t, 1)
		a, b, c := r.thread("a", "p"), r.thread("b", "q"), r.thread("c", "r")
		r.settle(a, b)
		kept := taskNames(a.owned.ActiveTasks)
		r.wantError(b.leave(-1), nil)
		r.wantError(a.beat(), nil)
		a.wantTasks("[0_0 1_0] [] []") // It does not open the second task yet.
		r.wantError(c.beat(), nil)

		a.reported, a.deaf = reported, true
		r.wantError(a.beat(), nil)
		a.deaf = false
		r.wantError(a.beat(), nil)
		a.wantTasks(fmt.Sprint(kept, " [] []"))
	}
}

func TestStreamsOffsetsAndOtherKinds(t *testing.T) {
	t.Parallel()
	r := newStreamsRig(t, 2)
	commit := func(member string, epoch, partition int32) error {
		return r.commitOffset("app", member, epoch, "in", partition, 7, func(q *kmsg.OffsetCommitRequest) { q.Version = 9 })
	}
	r.wantError(commit("", -1, 1), nil) // makes a classic group
	a, b := r.thread("a", "p"), r.thread("b", "q")
	r.settle(a)
	old := a.epoch
	r.settle(a, b)
	r.wantError(commit("a", old, 0), nil)
	r.wantError(commit("a", old, 1), kerr.StaleMemberEpoch)
	r.wantError(commit("b", old, 1), kerr.StaleMemberEpoch)
	r.wantError(commit("a", a.epoch+1, 0), kerr.StaleMemberEpoch)
	r.wantError(commit("", -1, 0), kerr.UnknownMemberID)
	r.wantError(r.txnCommit("app", "a", old, 1, "in", 1, 9), kerr.IllegalGeneration)
	r.wantError(r.s.CheckFetch(Written, &kmsg.OffsetFetchRequestGroup{
		Group: "app", MemberID: new("a"), MemberEpoch: old,
	}), kerr.StaleMemberEpoch)
	r.wantCode(r.joined(r.join("app", "")).ErrorCode, kerr.InconsistentGroupProtocol)

	r.wantError(errors.Join(a.leave(-1), b.leave(-1)), nil)
	r.stable("app", 1)
	r.wantError(a.beat(), kerr.GroupIDNotFound)
	r.failOver(true)
	if at, kind := r.fetch(Committed, "app", "in", 1), r.s.group("app").Type(); at != 7 || kind != "classic" {
		t.Errorf("a %s group with the offset %d", kind, at)
	}
}

func TestStreamsEndpointsAndShutdown(t *testing.T) {
	t.Parallel()
	r := newStreamsRig(t, 2)
	r.topology = []record.Subtopology{{SubtopologyID: "0", SourceTopics: []string{"in", "small"}}}
	r.setTopics("in 2", "small 1")
	a, b := r.thread("a", "p"), r.thread("b", "q")
	b.always = func(q *streamsBeat) {
		q.UserEndpoint = &kmsg.StreamsGroupHeartbeatRequestUserEndpoint{Host: "b", Port: 1}
	}
	r.settle(a, b)
	got := a.last.Response.PartitionsByUserEndpoint
	if len(got) != 1 || len(got[0].ActivePartitions) != 1 || !slices.Equal(got[0].ActivePartitions[0].Partitions, []int32{1}) {
		t.Errorf("endpoints %+v, want in-1 at b", got)
	}
	a.always = func(q *streamsBeat) { q.EndpointInformationEpoch = a.last.Response.EndpointInformationEpoch }
	r.failOver(false)
	r.wantError(a.beat(), nil)
	if got := a.last.Response.PartitionsByUserEndpoint; got != nil {
		t.Errorf("unchanged endpoints are sent: %+v", got)
	}
	b.always = func(q *streamsBeat) { q.ShutdownApplication = true }
	r.wantError(errors.Join(b.leave(-1), a.beat()), nil)
	a.wantStatus(streams.ShutdownApplication)
	if got := a.last.Response.PartitionsByUserEndpoint; got == nil || len(got) > 0 {
		t.Errorf("endpoints %#v, want an empty list", got)
	}
	r.wantError(errors.Join(a.leave(-1), a.beat()), nil)
	a.wantStatus()
}

func TestStreamsBadHeartbeatsChangeNothing(t *testing.T) {
	t.Parallel()
	r := newStreamsRig(t, 2)
	a := r.thread("a", "p")
	r.settle(a)
	records, b := len(r.log), r.thread("b", "q")
	first := func(q *streamsBeat) *record.Subtopology { return &q.Topology.Subtopologies[0] }
	for i, c := range []struct {
		by     *streamThread
		want   error
		change func(*streamsBeat)
	}{
		{a, kerr.FencedMemberEpoch, func(q *streamsBeat) { q.MemberEpoch++ }},
		{a, kerr.FencedMemberEpoch, func(q *streamsBeat) { q.MemberEpoch-- }},
		{a, kerr.InvalidRequest, func(q *streamsBeat) { q.MemberEpoch = -2 }},
		{a, kerr.InvalidRequest, func(q *streamsBeat) { q.StandbyTasks = nil }},
		{a, kerr.InvalidRequest, func(q *streamsBeat) { q.ActiveTasks = []kmsg.TaskIDs{{SubtopologyID: "0", Partitions: []int32{2}}} }},
		{a, kerr.InvalidRequest, func(q *streamsBeat) { q.TaskOffsets = make([]kmsg.TaskOffset, 50_001) }},
		{a, kerr.GroupIDNotFound, func(q *streamsBeat) { q.Group = "other" }},
		{a, kerr.UnknownMemberID, func(q *streamsBeat) { q.MemberID, q.MemberEpoch, q.ShutdownApplication = "x", -1, true }},
		{b, kerr.InvalidRequest, func(q *streamsBeat) { q.MemberID = strings.Repeat("x", 40_000) }},
		{b, kerr.InvalidRequest, func(q *streamsBeat) { q.Topology = nil }},
		{b, kerr.InvalidRequest, func(q *streamsBeat) { q.Topology.Epoch++ }},
		{b, kerr.InvalidRequest, func(q *streamsBeat) { first(q).SourceTopics = []string{"other"} }},
		{b, kerr.InvalidRequest, func(q *streamsBeat) { q.Group, first(q).SourceTopicRegex = "new", []string{".*"} }},
		{b, kerr.StreamsInvalidTopology, func(q *streamsBeat) { first(q).SourceTopics = []string{"__consumer_offsets"} }},
		{b, kerr.StreamsInvalidTopology, func(q *streamsBeat) { first(q).SourceTopics = []string{"a b"} }},
		{b, kerr.StreamsInvalidTopology, func(q *streamsBeat) { first(q).SourceTopics = slices.Repeat([]string{"in"}, 20_001) }},
		{b, kerr.StreamsInvalidTopology, func(q *streamsBeat) { first(q).SourceTopics = nil }},
		{b, kerr.StreamsInvalidTopology, func(q *streamsBeat) { first(q).SubtopologyID = "1" }},
		{b, kerr.StreamsInvalidTopology, func(q *streamsBeat) {
			first(q).SourceTopics, first(q).RepartitionSourceTopics = nil, []kmsg.TopicInfo{{Topic: "re"}}
		}},
		{b, kerr.StreamsInvalidTopology, func(q *streamsBeat) {
			first(q).CopartitionGroups = []record.CopartitionGroup{{SourceTopics: []int16{1}}}
		}},
		{b, kerr.StreamsInvalidTopology, func(q *streamsBeat) { first(q).StateChangelogTopics = []kmsg.TopicInfo{{Topic: "c", NumPartitions: 1}} }},
		{b, kerr.GroupMaxSizeReached, func(*streamsBeat) { r.cfg.Streams.MaxSize = 1 }},
	} {
		if err := c.by.beat(c.change); !errors.Is(err, c.want) {
			t.Errorf("case %d: %v, want %v", i, err, c.want)
		}
	}
	r.settle(a)
	a.wantStatus()
	if len(r.log) != records {
		t.Errorf("%d records were written", len(r.log)-records)
	}
}
