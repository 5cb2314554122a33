// SPDX-License-Identifier: Apache-2.0

package group

import (
	"errors"
	"fmt"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/broker/coord"
	"gregor/internal/broker/coord/group/record"
	"gregor/internal/broker/coord/group/streams"
	"gregor/internal/broker/meta"
	"gregor/internal/broker/meta/plan"
)

// streamsRig is a rig with the streams group "app".
type streamsRig struct {
	*rig
	set      streams.Settings
	topology []record.Subtopology
	measure  []*streams.MeasureChangelogs // that the group has asked for, and the test has not answered
}

// newStreamsRig has a ready topology: the stateless subtopology 0 repartitions for the stateful 1.
func newStreamsRig(t *testing.T, partitions int) *streamsRig {
	r := &streamsRig{
		rig: newRig(t),
		set: streams.Settings{Session: 45 * time.Second, Heartbeat: 5 * time.Second, TaskOffsets: time.Minute, RecoveryLag: 10},
		topology: []record.Subtopology{
			{SubtopologyID: "0", SourceTopics: []string{"in"}, RepartitionSinkTopics: []string{"re"}},
			{SubtopologyID: "1", RepartitionSourceTopics: []kmsg.TopicInfo{{Topic: "re"}}, StateChangelogTopics: []kmsg.TopicInfo{{Topic: "log"}}},
		},
	}
	r.cfg.Streams = streams.Config{MaxSize: 1000, Settings: func(*meta.Image, string) streams.Settings { return r.set }}
	r.resize(partitions)
	return r
}

func (r *streamsRig) resize(n int) {
	r.setTopics(fmt.Sprint("in ", n), fmt.Sprint("re ", n), fmt.Sprint("log ", n))
}

func (r *streamsRig) described() kmsg.StreamsGroupDescribeResponseGroup {
	return r.s.DescribeStreams("app", false)
}

// replayed is a shard that has read the committed log, or only the last record of each key.
func (r *streamsRig) replayed(compacted bool) *Shard {
	s := New(&r.cfg)
	s.MetadataLoaded(r.s.Metadata())
	last := map[string]int{}
	for i, rec := range r.log[:r.committed] {
		last[string(rec.Key)] = i
	}
	for i, rec := range r.log[:r.committed] {
		if !compacted || last[string(rec.Key)] == i {
			if err := r.feed(s, i); err != nil {
				r.t.Fatal(err)
			}
		}
	}
	s.Committed(int64(r.committed))
	return s
}

// failOver loses what is not committed, and what is not stored.
func (r *streamsRig) failOver(compacted bool) {
	r.s, r.log, r.waits = r.replayed(compacted), r.log[:r.committed], nil
	r.carry(0, r.s.Loaded(r.now))
}

// settle lets the threads follow their assignments for some heartbeats, without time passing.
func (r *streamsRig) settle(threads ...*streamThread) {
	r.t.Helper()
	for range 5 {
		for _, th := range threads {
			if err := th.beat(); err != nil {
				r.t.Fatalf("%s: %v", th.id, err)
			}
			th.follow()
		}
	}
}

type streamsBeat = kmsg.StreamsGroupHeartbeatRequest

// streamThread is a client. Like Java's, it reports its tasks when they have changed and after failures.
type streamThread struct {
	r           *streamsRig
	id, process string
	always      func(*streamsBeat) // may be nil
	epoch       int32
	told, owned kmsg.StreamsAssignment
	reported    bool
	restored    int64 // of the 1000 records of each changelog
	deaf        bool  // responses are lost
	last        streams.Reply
}

func (r *streamsRig) thread(id, process string) *streamThread {
	return &streamThread{r: r, id: id, process: process}
}

func (th *streamThread) follow() {
	th.reported = th.reported && reflect.DeepEqual(th.owned, th.told)
	th.owned = th.told
}

func (th *streamThread) abandon() {
	th.epoch, th.told, th.owned = 0, kmsg.StreamsAssignment{}, kmsg.StreamsAssignment{}
}

func (th *streamThread) request() *streamsBeat {
	req := kmsg.NewPtrStreamsGroupHeartbeatRequest()
	req.Version, req.Group, req.MemberID, req.MemberEpoch = 1, "app", th.id, th.epoch
	if th.epoch == 0 {
		req.RebalanceTimeoutMillis, req.ProcessID = 30_000, new(th.process)
		req.Topology = &kmsg.StreamsGroupHeartbeatRequestTopology{Subtopologies: slices.Clone(th.r.topology)}
	}
	if th.epoch == 0 || !th.reported {
		req.ActiveTasks = append([]kmsg.TaskIDs{}, th.owned.ActiveTasks...)
		req.StandbyTasks = append([]kmsg.TaskIDs{}, th.owned.StandbyTasks...)
		req.WarmupTasks = append([]kmsg.TaskIDs{}, th.owned.WarmupTasks...)
	}
	req.TaskOffsets, req.TaskEndOffsets = []kmsg.TaskOffset{}, []kmsg.TaskOffset{}
	for _, l := range slices.Concat(th.owned.StandbyTasks, th.owned.WarmupTasks) {
		for _, p := range l.Partitions {
			req.TaskOffsets = append(req.TaskOffsets, kmsg.TaskOffset{SubtopologyID: l.SubtopologyID, Partition: p, Offset: th.restored})
			req.TaskEndOffsets = append(req.TaskEndOffsets, kmsg.TaskOffset{SubtopologyID: l.SubtopologyID, Partition: p, Offset: 1000})
		}
	}
	if th.always != nil {
		th.always(req)
	}
	return req
}

func (th *streamThread) beat(changes ...func(*streamsBeat)) error {
	r, req := th.r, th.request()
	for _, change := range changes {
		change(req)
	}
	if err := streams.Validate(req, plan.CheckName); err != nil {
		return err
	}
	answer := r.answers[r.call(func(coord.Ticket) coord.Result {
		res := r.s.StreamsHeartbeat(r.now, req, streams.Caller{ClientID: "c", Host: "/127.0.0.1"})
		for _, e := range res.Effects {
			r.measure = append(r.measure, e.(*streams.MeasureChangelogs))
		}
		return res
	})]
	reply, ok := answer.(streams.Reply)
	th.reported = ok && !th.deaf
	if !th.reported {
		err, _ := answer.(error)
		return err
	}
	resp := reply.Response
	th.last, th.epoch = reply, max(resp.MemberEpoch, 0)
	if resp.ActiveTasks != nil {
		th.told = kmsg.StreamsAssignment{ActiveTasks: resp.ActiveTasks, StandbyTasks: resp.StandbyTasks, WarmupTasks: resp.WarmupTasks}
	}
	return nil
}

func (th *streamThread) leave(epoch int32) error {
	th.abandon()
	return th.beat(func(q *streamsBeat) { q.MemberEpoch, q.Topology = epoch, nil })
}

func taskNames(lists ...[]kmsg.TaskIDs) (all []string) {
	for _, l := range slices.Concat(lists...) {
		for _, p := range l.Partitions {
			all = append(all, fmt.Sprintf("%s_%d", l.SubtopologyID, p))
		}
	}
	return all
}

// wantTasks compares the active, standby and warm-up tasks.
func (th *streamThread) wantTasks(want string) {
	th.r.t.Helper()
	if got := fmt.Sprint(taskNames(th.told.ActiveTasks), taskNames(th.told.StandbyTasks), taskNames(th.told.WarmupTasks)); got != want {
		th.r.t.Fatalf("%s has %s, want %s", th.id, got, want)
	}
}

func (th *streamThread) wantStatus(want ...int8) {
	th.r.t.Helper()
	var got []int8
	for _, s := range th.last.Response.Status {
		got = append(got, s.StatusCode)
	}
	if !slices.Equal(got, want) {
		th.r.t.Fatalf("%s has the status %v, want %v", th.id, th.last.Response.Status, want)
	}
}

func (r *streamsRig) wantError(got, want error) {
	r.t.Helper()
	if !errors.Is(got, want) {
		r.t.Fatalf("got %v, want %v", got, want)
	}
}
