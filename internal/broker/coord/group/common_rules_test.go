// SPDX-License-Identifier: Apache-2.0

package group

import (
	"errors"
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/broker/coord"
	"gregor/internal/broker/coord/group/classic"
	"gregor/internal/broker/coord/group/record"
	"gregor/internal/testing/assert"
)

// These tests have the rules that hold for several kinds of groups.

// staticKinds has a group of each kind with static members, which is full with one member. join is the first request of the
// process with that name for the instance "i". leave is what that process sends when it stops in order to return.
var staticKinds = map[string]func(t *testing.T) (join, leave func(process string) error){
	"classic": func(t *testing.T) (join, leave func(string) error) {
		r := newRig(t)
		r.cfg.Classic.MaxSize = 1
		return func(string) error {
			call := r.join("g", "", instance("i"))
			r.pass(4 * time.Second)
			joined := r.joined(call)
			r.sync("g", joined.MemberID, joined.Generation, nil)
			return kerr.ErrorForCode(joined.ErrorCode)
		}, func(string) error { return nil }
	},
	"consumer": func(t *testing.T) (join, leave func(string) error) {
		r := newRig(t)
		r.cfg.Consumer.MaxSize = 1
		r.setTopics("orders 2")
		send := func(process string, epoch int32) error {
			b := r.beater("g", process, "orders")
			b.instance, b.epoch = new("i"), epoch
			b.beat()
			if b.err == nil && epoch == 0 {
				assert.Equal(t, "partitions of "+process, b.has(), "orders-0 orders-1")
			}
			return b.err
		}
		return func(p string) error { return send(p, 0) }, func(p string) error { return send(p, -2) }
	},
	"streams": func(t *testing.T) (join, leave func(string) error) {
		r := newStreamsRig(t, 1)
		r.cfg.Streams.MaxSize = 1
		thread := func(process string) *streamThread {
			th := r.thread(process, "p")
			th.always = func(q *streamsBeat) { q.InstanceID = new("i") }
			return th
		}
		return func(p string) error { return thread(p).beat() }, func(p string) error { return thread(p).leave(-2) }
	},
}

func TestStaticMemberIsNotLockedOutByItself(t *testing.T) {
	t.Parallel()
	for kind, start := range staticKinds {
		t.Run(kind, func(t *testing.T) {
			join, leave := start(t)
			want := func(what string, got, want error) {
				t.Helper()
				if !errors.Is(got, want) {
					t.Fatalf("%s: %v, want %v", what, got, want)
				}
			}
			want("first join", join("first"), nil)
			want("repeated join", join("first"), nil)
			if kind != "classic" { // There, the newer process takes over.
				want("join of another process", join("second"), kerr.UnreleasedInstanceID)
			}
			want("leave", leave("first"), nil)
			want("return of the same process", join("first"), nil)
			want("second leave", leave("first"), nil)
			want("return after a restart", join("second"), nil)
			want("repeated return", join("second"), nil)
		})
	}
}

func TestFullClassicGroupRefusesAnotherInstance(t *testing.T) {
	t.Parallel()
	r, _ := staticPair(t)
	r.cfg.Classic.MaxSize = 2
	r.wantCode(r.joined(r.join("g", "", instance("three"))).ErrorCode, kerr.GroupMaxSizeReached)
}

func TestConsumerCannotTakeASecondPlace(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	r.setTopics("orders 2")
	one, two := r.beater("g", "one", "orders"), r.beater("g", "two", "orders")
	one.instance = new("i")
	r.settle(one, two)
	one.epoch = -2
	one.beat()

	two.instance, two.epoch = one.instance, 0
	two.beat()
	if !errors.Is(two.err, kerr.UnreleasedInstanceID) {
		t.Errorf("%v, want UNRELEASED_INSTANCE_ID", two.err)
	}
}

func TestStaticConsumerThatLeftOwesNoRevocation(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	r.setTopics("orders 2")
	one, two := r.beater("g", "one", "orders"), r.beater("g", "two", "orders")
	one.instance = new("i")
	r.settle(one)
	two.beat()
	one.beat() // It is told to give a partition back.
	one.epoch = -2
	one.beat()

	r.carry(0, r.s.Loaded(r.now))
	r.pass(40 * time.Second) // The rebalance timeout has passed, and the session has not.
	assert.Equal(t, "members", r.s.group("g").Size(), 2)
}

func TestConsumerGetsALostAssignmentAgain(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	r.setTopics("orders 2")
	one, two := r.beater("g", "one", "orders"), r.beater("g", "two", "orders")
	r.settle(one)
	// The client repeats a request that reports its partitions, because the response is lost.
	loseResponse := func() {
		one.changed = true
		before := *one
		one.beat()
		*one = before
		one.beat()
	}

	two.beat()
	loseResponse()
	assert.Equal(t, "partitions after a lost revocation", len(one.owned), 1)

	r.settle(one, two)
	two.epoch = -1
	two.beat()
	loseResponse()
	assert.Equal(t, "partitions after a lost assignment", one.has(), "orders-0 orders-1")
	if resp := one.beat(); resp.Assignment != nil {
		t.Errorf("a member that reports its assignment gets it again: %+v", resp.Assignment)
	}
}

func TestStreamsMemberFetchesOffsetsOfKeptTasks(t *testing.T) {
	t.Parallel()
	r := newStreamsRig(t, 2)
	a, b := r.thread("a", "p"), r.thread("b", "q")
	r.settle(a)
	old := a.epoch
	r.settle(a, b)

	for _, topic := range []kmsg.OffsetFetchRequestGroupTopic{{Topic: "in"}, {TopicID: topicID("in")}} {
		for partition, want := range []error{nil, kerr.StaleMemberEpoch} {
			topic.Partitions = []int32{int32(partition)}
			r.wantError(r.s.CheckFetch(Written, &kmsg.OffsetFetchRequestGroup{
				Group: "app", MemberID: new("a"), MemberEpoch: old, Topics: []kmsg.OffsetFetchRequestGroupTopic{topic},
			}), want)
		}
	}
}

func TestShareGroupAssignsAgainAfterLostRecords(t *testing.T) {
	t.Parallel()
	r := newShareRig(t)
	r.is(r.beat("m", 0, "a"), nil)
	r.is(r.finish(nil), nil)
	r.pass(2 * time.Second)
	r.gets("m", "[a-0 a-1] []")

	// The records of the member's target and assignment are lost.
	loaded := New(&r.cfg)
	loaded.MetadataLoaded(r.s.Metadata())
	for i, rec := range r.log {
		if c, _ := record.Decode(rec.Key, rec.Value); c.Type == record.TypeShareTarget || c.Type == record.TypeShareCurrent {
			loaded.Lost(int64(i), int64(i+1))
		} else {
			r.is(r.feed(loaded, i), nil)
		}
	}
	r.s = loaded
	r.carry(0, r.s.Loaded(r.now))

	r.pass(2 * time.Second)
	r.is(r.beat("m", 0, "a"), nil)
	r.gets("m", "[a-0 a-1] []")
}

func TestShareGroupLogsAnExpiredMember(t *testing.T) {
	t.Parallel()
	r := newShareRig(t)
	r.is(r.beat("m", 0, "a"), nil)
	notes := r.s.Tick(r.now.Add(time.Minute)).Notes
	if !slices.ContainsFunc(notes, func(n coord.Note) bool { return n.Text == "member left the group" && n.Member == "m" }) {
		t.Errorf("the notes are %+v, want one that the member has left", notes)
	}
}

func TestLongestInstanceIDCanBeStored(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	call := r.join("g", "", instance(strings.Repeat("i", math.MaxInt16)))
	r.pass(4 * time.Second)
	id := r.joined(call).MemberID
	r.sync("g", id, 1, nil)

	g, err := classic.Restore(&r.cfg.Classic, "g", r.log[len(r.log)-1].Value)
	if err != nil || g.Size() != 1 || g.Describe().Members[0].MemberID != id {
		t.Errorf("the record of a member with an id of %d bytes cannot be read: %v", len(id), err)
	}
}
