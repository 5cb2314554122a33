// SPDX-License-Identifier: Apache-2.0

package group

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/broker/coord"
	"gregor/internal/broker/coord/group/sharegroup"
	"gregor/internal/broker/coord/share"
	"gregor/internal/broker/meta"
)

// shareRig has the share group "q". The test plays the share coordinators.
type shareRig struct {
	*rig
	changes []*sharegroup.StateChange // that are not answered yet
	epochs  map[string]int32          // as the clients know them
	has     map[string][]string       // "topic-partition", by client
	notes   []coord.Note
}

func newShareRig(t *testing.T) *shareRig {
	r := &shareRig{rig: newRig(t), epochs: map[string]int32{}, has: map[string][]string{}}
	r.cfg.Share = sharegroup.Config{MaxSize: 8, ChangeTimeout: 30 * time.Second, Intervals: func(*meta.Image, string) sharegroup.Intervals {
		return sharegroup.Intervals{Session: 45 * time.Second, Heartbeat: 5 * time.Second, Assignment: time.Second}
	}}
	r.setTopics("a 2", "b 1")
	return r
}

func (r *shareRig) decide(create bool, f func(*sharegroup.Group) coord.Result) (any, error) {
	res := r.s.DecideShare("q", create, f)
	reply := r.answers[r.call(func(coord.Ticket) coord.Result { return res })]
	if err, ok := reply.(error); ok {
		return nil, err
	}
	for _, x := range append(res.Effects, reply) {
		if c, ok := x.(*sharegroup.StateChange); ok && len(c.Ops) > 0 {
			r.changes = append(r.changes, c)
		}
	}
	r.notes = append(r.notes, res.Notes...)
	return reply, nil
}

func (r *shareRig) beat(id string, epoch int32, topics ...string) error {
	req := &kmsg.ShareGroupHeartbeatRequest{GroupID: "q", MemberID: id, MemberEpoch: epoch, SubscribedTopicNames: topics}
	if err := sharegroup.Validate(req); err != nil {
		return err
	}
	reply, err := r.decide(epoch == 0, func(g *sharegroup.Group) coord.Result {
		return g.Heartbeat(r.now, req, sharegroup.Caller{ClientID: "c"})
	})
	if err != nil {
		return err
	}
	resp := reply.(*kmsg.ShareGroupHeartbeatResponse)
	r.epochs[id] = resp.MemberEpoch
	if resp.Assignment != nil {
		r.has[id] = nil
		for _, t := range resp.Assignment.TopicPartitions {
			for _, p := range t.Partitions {
				r.has[id] = append(r.has[id], fmt.Sprintf("%c-%d", t.TopicID[0], p))
			}
		}
	}
	return nil
}

// finish answers the oldest change, with err for its first operation.
func (r *shareRig) finish(err error) error {
	c := r.changes[0]
	r.changes = r.changes[1:]
	outcomes := make([]share.Outcome, len(c.Ops))
	outcomes[0].Err = err
	_, err = r.decide(false, func(g *sharegroup.Group) coord.Result { return g.StateChanged(r.now, c, outcomes) })
	return err
}

func (r *shareRig) deleteState() error {
	_, err := r.decide(false, func(g *sharegroup.Group) coord.Result {
		return g.DeleteState(r.now, func(meta.UUID) bool { return true })
	})
	return err
}

func (r *shareRig) deleteGroup() error {
	t := r.call(func(coord.Ticket) coord.Result { return r.s.DeleteGroups([]string{"q"}) })
	if replies, ok := r.answers[t].([]kmsg.DeleteGroupsResponseGroup); ok {
		return kerr.ErrorForCode(replies[0].ErrorCode)
	}
	return r.fail
}

func (r *shareRig) is(err, want error) {
	r.t.Helper()
	if !errors.Is(err, want) {
		r.t.Fatalf("%v, want %v", err, want)
	}
}

// gets sends a heartbeat, and compares the member's partitions and the start offsets that are asked for.
func (r *shareRig) gets(id, want string) {
	r.t.Helper()
	r.is(r.beat(id, r.epochs[id]), nil)
	var starts []int64
	for _, c := range r.changes {
		for _, op := range c.Ops {
			starts = append(starts, op.Start)
		}
	}
	if got := fmt.Sprint(r.has[id], starts); got != want {
		r.t.Fatalf("%s, want %s", got, want)
	}
}

func TestShareGroupAssignsInitializedPartitions(t *testing.T) {
	t.Parallel()
	r := newShareRig(t)
	r.is(r.beat("m", 0, "a"), nil)
	r.gets("m", "[] [-1 -1]")
	r.is(r.finish(kerr.CoordinatorNotAvailable), nil)
	r.gets("m", "[] [-1 -1]") // half of a topic does not count
	r.pass(31 * time.Second)
	r.gets("m", "[] [-1 -1 -1 -1]")
	r.is(r.finish(nil), kerr.NotCoordinator) // the later change may still reset the state
	r.is(r.finish(nil), nil)
	missed := r.epochs["m"]
	r.gets("m", "[a-0 a-1] []")
	if note := r.notes[len(r.notes)-1]; !strings.Contains(note.Reason, "2 partitions moved") {
		t.Errorf("%+v", note)
	}
	written := len(r.log)
	r.epochs["m"], r.has["m"] = missed, nil
	r.gets("m", "[a-0 a-1] []")
	if len(r.log) != written {
		t.Error("a heartbeat without a change was written")
	}
	r.setTopics("a 3", "b 1")
	r.gets("m", "[a-0 a-1] [0]")
	r.is(r.finish(nil), nil)
	r.gets("m", "[a-0 a-1 a-2] []")
	r.is(r.beat("m", r.epochs["m"], "b"), nil)
	r.gets("m", "[] [-1]") // although the next target is not due
	r.is(r.finish(nil), nil)
	r.gets("m", "[b-0] []")
	r.setTopics("a 3")
	r.pass(time.Second)
	r.gets("m", "[] []")
}

func TestShareGroupGivesANewTopicOneEpoch(t *testing.T) {
	t.Parallel()
	r := newShareRig(t)
	r.is(r.beat("m", 0, "c"), nil)
	before := r.epochs["m"]
	r.setTopics("c 1")
	r.gets("m", "[] [-1]") // The assignment interval has not passed.
	r.is(r.finish(nil), nil)
	r.gets("m", "[c-0] []")
	if r.epochs["m"] != before+1 {
		t.Errorf("epoch %d, want %d", r.epochs["m"], before+1)
	}
}

func TestShareGroupRefusalsAndDeletion(t *testing.T) {
	t.Parallel()
	r := newShareRig(t)
	r.cfg.Share.MaxSize = 1
	r.is(r.beat("m", 1), kerr.GroupIDNotFound)
	r.is(r.beat("m", 0), kerr.InvalidRequest)
	r.is(r.beat("m", -2), kerr.InvalidRequest)
	r.is(r.beat("m", 0, "a"), nil)
	r.is(r.finish(nil), nil)
	r.is(r.beat("n", 0, "a"), kerr.GroupMaxSizeReached)
	r.is(r.beat("m", 99), kerr.FencedMemberEpoch)
	r.is(r.beat("m", 1), kerr.FencedMemberEpoch)
	r.is(r.deleteState(), kerr.NonEmptyGroup)
	r.pass(45 * time.Second)
	r.is(r.beat("m", 2), kerr.UnknownMemberID)
	r.is(r.deleteState(), nil)
	r.is(r.deleteState(), kerr.CoordinatorLoadInProgress)
	r.is(r.finish(kerr.CoordinatorNotAvailable), nil)
	r.is(r.deleteGroup(), kerr.NonEmptyGroup)
	r.is(r.deleteState(), nil)
	r.is(r.finish(nil), nil)
	r.pass(48 * time.Hour) // it neither expires nor changes its kind
	r.is(r.commitOffset("q", "", -1, "a", 0, 1), kerr.GroupIDNotFound)
	r.wantCode(r.joined(r.join("q", "")).ErrorCode, kerr.InconsistentGroupProtocol)
	r.is(r.deleteGroup(), nil)
	r.is(r.commitOffset("q", "", -1, "a", 0, 1), nil)
	r.is(r.beat("m", 0, "a"), kerr.GroupIDNotFound)
}

// reload replaces the shard by one that has read the log, compacted below an offset, and compares them.
func (r *shareRig) reload(compacted int) {
	last := map[string]int{}
	for i, rec := range r.log[:compacted] {
		last[string(rec.Key)] = i
	}
	s := New(&r.cfg)
	for i, rec := range r.log {
		if i >= compacted || (last[string(rec.Key)] == i && (rec.Value != nil || compacted%2 == 0)) {
			r.is(r.feed(s, i), nil)
		}
	}
	s.Committed(int64(len(r.log)))
	s.MetadataLoaded(r.s.Metadata())
	s.Loaded(r.now)
	show := func(s *Shard) string {
		g, err := s.Share("q")
		if err != nil {
			return err.Error()
		}
		return fmt.Sprint(g.Describe(), g.Initialized(), g.CheckDelete(), s.group("q").(*sharegroup.Group).Describe())
	}
	if lived, loaded := show(r.s), show(s); lived != loaded {
		r.t.Fatalf("lived  %s\nloaded %s", lived, loaded)
	}
	r.s = s
}

// Members come and go while writes fail, topics grow and the coordinator moves. Only partitions with
// a state are assigned, and in the end all are.
func TestShareGroupSimulation(t *testing.T) {
	t.Parallel()
	for seed := range uint64(40) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			r, random, size, stored := newShareRig(t), rand.New(rand.NewPCG(seed, 0)), 2, map[string]bool{}
			subscriptions := [][]string{{"a", "b"}, {"a"}, {"b", "none"}}
			for range 250 {
				r.fail = map[int]error{0: kerr.NotEnoughReplicas}[random.IntN(10)]
				switch id, n := fmt.Sprint(random.IntN(8)), random.IntN(24); {
				case n < 10:
					if r.beat(id, r.epochs[id]*int32(n%2), subscriptions[random.IntN(3)]...) == nil && r.epochs[id] > 0 &&
						slices.ContainsFunc(r.has[id], func(p string) bool { return !stored[p] }) {
						t.Fatalf("%v are assigned, %v have a state", r.has[id], stored)
					}
				case n < 14 && len(r.changes) > 0:
					for _, op := range r.changes[0].Ops {
						stored[fmt.Sprintf("%c-%d", op.Key.Topic[0], op.Key.Partition)] = op.Kind == share.Initialize
					}
					_ = r.finish(map[int]error{10: kerr.CoordinatorNotAvailable}[n])
				case n < 17:
					_ = r.beat(id, -1)
				case n < 20:
					r.pass(time.Duration(random.IntN(60)) * time.Second)
				case n < 22:
					_, _ = r.deleteState(), r.deleteGroup()
				case n == 22:
					size++
					r.setTopics(fmt.Sprint("a ", size), "b 1")
				default:
					r.reload(random.IntN(len(r.log) + 1))
				}
			}
			r.fail = nil
			r.pass(time.Minute)
			clear(r.epochs)
			var assigned []string
			for range 3 {
				assigned = nil
				for i, topics := range subscriptions {
					id := fmt.Sprint(i)
					r.is(r.beat(id, r.epochs[id], topics...), nil)
					assigned = append(assigned, r.has[id]...)
				}
				for len(r.changes) > 0 {
					_ = r.finish(nil)
				}
				r.pass(time.Second)
			}
			slices.Sort(assigned)
			if len(slices.Compact(assigned)) != size+1 || fmt.Sprint(r.has["2"]) != "[b-0]" {
				t.Errorf("of %d partitions: %v", size+1, r.has)
			}
		})
	}
}

func TestAShareGroupDoesNotInitializeAnAdoptedTopicAgain(t *testing.T) {
	t.Parallel()
	r := newShareRig(t)
	r.is(r.beat("m", 0, "a", "b", "c"), nil)
	r.is(r.finish(nil), nil)

	r.setTopics("b 1", "c 1") // The metadata lose a, and the group writes its list of topics again.
	r.is(r.beat("m", r.epochs["m"]), nil)
	r.is(r.finish(nil), nil)

	r.setTopics("a 2", "b 1", "c 1")
	r.pass(2 * time.Second)
	r.gets("m", "[a-0 a-1 b-0 c-0] []")
}
