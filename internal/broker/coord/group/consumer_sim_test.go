// SPDX-License-Identifier: Apache-2.0

package group

import (
	"errors"
	"fmt"
	"maps"
	"math/rand"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/broker/coord"
	"gregor/internal/broker/coord/group/classic"
	"gregor/internal/broker/coord/group/consumer"
	"gregor/internal/testing/seeds"
)

// Goal: whatever members of both protocols do in whatever order, with answers that are lost,
// commits that come late, appends that fail and coordinators that move:
//
//   - no partition is owned by two clients that the coordinator has as members
//   - a shard that replays the log is in the state of the one that wrote it, in both views, and also
//     after compaction
//   - once nothing happens any more, every partition has one owner, and all groups are stable
//
// Method: clients that behave as those of Java do, with random steps from a seed. The seed also decides whether there are
// classic clients, and whether they rebalance eagerly or cooperatively.

// simMember is a client of either protocol.
type simMember struct {
	*beater
	classic    bool
	generation int32
	member     string // classic: the id that it was given
	call       coord.Ticket
	joining    bool // classic: call is a JoinGroup; else a SyncGroup
	asleep     bool
	revoking   []string // cooperative: what it owns until its next step, although it is no longer assigned
	full       bool     // repeat everything, because an answer was lost
}

type consumerSim struct {
	*rig
	rng     *rand.Rand
	members []*simMember
	made    int
	// cooperative is set if the classic clients keep their partitions while they join again.
	cooperative bool
}

func TestSimConsumerGroups(t *testing.T) {
	t.Parallel()
	if !seeds.One() {
		runConsumerSim(t, 2288) // The group became a classic one and a consumer group again before a client had read its assignment.
		runConsumerSim(t, 410)  // The group became a consumer group during a cooperative rebalance.
	}
	for n := range seeds.All(t, 40, 8) {
		seed := int64(n)
		one := runConsumerSim(t, seed)
		if seed%10 == 0 && !t.Failed() {
			if two := runConsumerSim(t, seed); one != two {
				t.Fatalf("seed %d: two runs differ", seed)
			}
		}
		if t.Failed() {
			t.Fatalf("seed %d", seed)
		}
	}
}

func runConsumerSim(t *testing.T, seed int64) string {
	s := &consumerSim{rig: newRig(t), rng: rand.New(rand.NewSource(seed)), cooperative: seed%4 == 2}
	s.setTopics("a 3", "b 2")
	withClassic := seed%2 == 0
	for i := range 6 {
		s.members = append(s.members, s.newMember(fmt.Sprint("g", i%2), s.cooperative || (withClassic && s.rng.Intn(2) == 0)))
	}
	for step := range 300 {
		s.step()
		where := fmt.Sprintf("seed %d, step %d", seed, step)
		s.checkOwners(where)
		if step%10 == 0 {
			s.checkReplay(where)
		}
		if t.Failed() {
			return ""
		}
	}
	// Everything works again, and all clients are awake.
	s.fail, s.hold = nil, false
	s.commit(len(s.log))
	for _, m := range s.members {
		m.asleep = false
	}
	for range 60 {
		s.pass(2 * time.Second)
		for _, m := range s.members {
			s.beatOnce(m)
			s.checkOwners(fmt.Sprintf("seed %d, end", seed))
		}
	}
	s.checkReplay(fmt.Sprintf("seed %d, end", seed))
	s.checkSettled(seed)
	var all strings.Builder
	for _, r := range s.log {
		fmt.Fprintf(&all, "%x %x\n", r.Key, r.Value)
	}
	return all.String()
}

func (s *consumerSim) newMember(group string, classic bool) *simMember {
	s.made++
	m := &simMember{beater: s.beater(group, fmt.Sprint("m", s.made), "a", "b"), classic: classic, generation: -1}
	if s.rng.Intn(4) == 0 && !classic {
		m.topics, m.pattern = nil, kmsg.StringPtr("[ab]")
	}
	return m
}

func (s *consumerSim) step() {
	i := s.rng.Intn(len(s.members))
	m := s.members[i]
	switch n := s.rng.Intn(40); {
	case n < 26:
		if !m.asleep {
			s.beatOnce(m)
		}
	case n < 30:
		s.pass(time.Duration(s.rng.Intn(3000)) * time.Millisecond)
	case n == 30:
		m.asleep = !m.asleep
	case n == 31: // a new client takes its place; the old one is dead, or leaves before
		if s.rng.Intn(2) == 0 && !m.asleep {
			s.leaveGroup(m)
		}
		s.members[i] = s.newMember(m.group, m.classic != (s.rng.Intn(5) == 0 && s.anyClassic()))
		m.asleep = true
	case n == 32:
		s.setTopics(fmt.Sprint("a ", min(s.s.Metadata().Topic("a").Len()+1, 8)), "b 2")
	case n == 33:
		if !m.classic && m.pattern == nil && m.epoch > 0 {
			m.topics = [][]string{{"a"}, {"a", "b"}, {"b"}}[s.rng.Intn(3)]
			m.full = true
		}
	case n == 34:
		s.hold = !s.hold
		if !s.hold {
			s.commit(len(s.log))
		}
	case n == 35:
		s.commit(s.anyEnd())
	case n == 36:
		s.fail = nil
		if s.rng.Intn(3) == 0 {
			s.fail = kerr.KafkaStorageError
		}
	case n == 37:
		s.moveCoordinator()
	case n == 38:
		s.pass(time.Duration(s.rng.Intn(60)) * time.Second)
	case s.cooperative:
		s.switchProtocol(m.group)
	}
}

// switchProtocol makes the members of the consumer protocol restart as classic ones. If there is none, it adds one.
func (s *consumerSim) switchProtocol(group string) {
	isClassic := true
	for i, m := range s.members {
		if m.group == group && !m.classic {
			s.leaveGroup(m)
			s.members[i], isClassic = s.newMember(group, true), false
		}
	}
	if isClassic && len(s.members) < 10 {
		s.members = append(s.members, s.newMember(group, false))
	}
}

func (s *consumerSim) anyClassic() bool {
	return slices.ContainsFunc(s.members, func(m *simMember) bool { return m.classic })
}

// anyEnd returns the end of a batch that is not committed yet, or of the committed log.
func (s *consumerSim) anyEnd() int {
	later := slices.DeleteFunc(slices.Clone(s.ends), func(e int) bool { return e <= s.committed })
	if i := s.rng.Intn(len(later) + 1); i < len(later) {
		return later[i]
	}
	return s.committed
}

// moveCoordinator has another shard load the log, of which an uncommitted end may be lost.
func (s *consumerSim) moveCoordinator() {
	end := s.anyEnd()
	s.log, s.ends = s.log[:end], slices.DeleteFunc(s.ends, func(e int) bool { return e > end })
	for _, w := range s.waits {
		if w.reply != nil {
			s.answers[w.to] = error(kerr.NotCoordinator)
		}
	}
	s.waits = nil
	for _, m := range s.members {
		if m.call != 0 && s.answers[m.call] == nil {
			s.answers[m.call] = error(kerr.NotCoordinator)
		}
	}
	img := s.s.Metadata()
	s.s = s.replay(end)
	s.committed = end
	s.s.MetadataLoaded(img)
	s.carry(0, s.s.Loaded(s.now))
}

// replay makes a shard from the first n records, all committed.
func (s *consumerSim) replay(n int) *Shard {
	fresh := New(&s.cfg)
	fresh.MetadataLoaded(s.s.Metadata())
	for i := range s.log[:n] {
		if err := s.feed(fresh, i); err != nil {
			s.t.Fatalf("replay: %v", err)
		}
	}
	fresh.Committed(int64(n))
	return fresh
}

// replayCompacted replays the log as the cleaner may leave it: up to some offset it has only the last
// record of each key, and up to an earlier one no tombstones.
func (s *consumerSim) replayCompacted() *Shard {
	clean := s.rng.Intn(len(s.log) + 1)
	dropped := s.rng.Intn(clean + 1)
	last := map[string]int{}
	for i, r := range s.log[:clean] {
		last[string(r.Key)] = i
	}
	fresh := New(&s.cfg)
	fresh.MetadataLoaded(s.s.Metadata())
	for i, r := range s.log {
		if (i < clean && last[string(r.Key)] != i) || (i < dropped && r.Value == nil) {
			continue
		}
		if err := s.feed(fresh, i); err != nil {
			s.t.Fatalf("replay: %v", err)
		}
	}
	return fresh
}

// beatOnce has a client take in an answer, or send its next request.
func (s *consumerSim) beatOnce(m *simMember) {
	if m.classic {
		s.classicStep(m)
		return
	}
	if m.call != 0 {
		if a := s.answers[m.call]; a != nil {
			m.learn(a)
			m.call = 0
		}
		return
	}
	req := kmsg.NewPtrConsumerGroupHeartbeatRequest()
	req.Version, req.Group, req.MemberID, req.MemberEpoch = 1, m.group, m.id, m.epoch
	if m.epoch == 0 || m.full {
		req.RebalanceTimeoutMillis, req.SubscribedTopicNames, req.SubscribedTopicRegex = 30_000, m.topics, m.pattern
		req.Topics = m.report()
	} else if m.changed {
		req.Topics = m.report()
	}
	m.changed, m.full = false, false
	m.call = s.call(func(coord.Ticket) coord.Result {
		return s.s.ConsumerHeartbeat(s.now, req, consumer.Caller{ClientID: "c", Host: "/127.0.0.1"})
	})
	if s.rng.Intn(20) == 0 { // the answer gets lost
		m.call, m.full = 0, true
	}
}

// learn takes in the answer to a heartbeat.
func (m *simMember) learn(answer any) {
	switch a := answer.(type) {
	case error:
		m.full = true
		if errors.Is(a, kerr.FencedMemberEpoch) || errors.Is(a, kerr.UnknownMemberID) || errors.Is(a, kerr.GroupIDNotFound) {
			m.epoch = 0
			clear(m.owned)
		}
	case *kmsg.ConsumerGroupHeartbeatResponse:
		m.epoch = a.MemberEpoch
		if a.Assignment != nil {
			m.owned, m.changed = map[string]bool{}, true
			for _, t := range a.Assignment.Topics {
				for _, p := range t.Partitions {
					m.owned[fmt.Sprintf("%s-%d", strings.TrimRight(string(t.TopicID[:]), "\x00"), p)] = true
				}
			}
		}
	}
}

// joinOf returns what a classic client sends when it joins.
func (s *consumerSim) joinOf(m *simMember) joinOpt {
	if !s.cooperative {
		return sends("range", subscribe(m.topics...))
	}
	sub := kmsg.ConsumerMemberMetadata{Version: 1, Topics: m.topics}
	for _, t := range m.report() {
		name := s.s.Metadata().TopicByID(t.TopicID).Name
		sub.OwnedPartitions = append(sub.OwnedPartitions, kmsg.ConsumerMemberMetadataOwnedPartition{Topic: name, Partitions: t.Partitions})
	}
	return sends("cooperative-sticky", sub.AppendTo(nil))
}

// classicStep is one step of a client of the classic protocol.
func (s *consumerSim) classicStep(m *simMember) {
	rejoin := func(forget bool) {
		if forget || !s.cooperative {
			clear(m.owned)
		}
		for _, p := range m.revoking {
			delete(m.owned, p)
		}
		if forget {
			m.member = ""
		}
		m.generation, m.revoking = -1, nil
		m.call = s.join(m.group, m.member, s.joinOf(m))
		m.joining = true
	}
	var answer any
	if m.call != 0 {
		answer = s.answers[m.call]
	}
	switch a := answer.(type) {
	case nil:
		switch {
		case m.call != 0: // it waits
		case m.generation < 0, len(m.revoking) > 0:
			rejoin(false)
		default:
			if err := s.heartbeat(m.group, m.member, m.generation); err != nil && !errors.Is(err, kerr.KafkaStorageError) {
				rejoin(errors.Is(err, kerr.UnknownMemberID))
			}
		}
	case error:
		m.call, m.generation = 0, -1
		if errors.Is(a, kerr.UnknownMemberID) {
			m.member = ""
		}
	case *kmsg.JoinGroupResponse:
		m.call = 0
		switch {
		case a.ErrorCode == kerr.MemberIDRequired.Code:
			m.member = a.MemberID
			rejoin(false)
		case a.ErrorCode != 0:
			if a.ErrorCode == kerr.UnknownMemberID.Code {
				m.member = ""
			}
		default:
			m.member, m.generation = a.MemberID, a.Generation
			assign := map[string]string{}
			if a.LeaderID == m.member {
				assign = s.distribute(a.Members)
			}
			m.call, m.joining = s.sync(m.group, m.member, m.generation, assign), false
		}
	case *kmsg.SyncGroupResponse:
		m.call = 0
		if a.ErrorCode != 0 {
			m.generation = -1
			return
		}
		x := kmsg.NewConsumerMemberAssignment()
		if err := x.ReadFrom(a.MemberAssignment); err != nil && len(a.MemberAssignment) > 0 {
			s.t.Errorf("assignment %x: %v", a.MemberAssignment, err)
		}
		assigned := map[string]bool{}
		for _, t := range x.Topics {
			for _, p := range t.Partitions {
				assigned[fmt.Sprintf("%s-%d", t.Topic, p)] = true
			}
		}
		m.revoking = slices.DeleteFunc(sortedKeys(m.owned), func(p string) bool { return assigned[p] })
		maps.Copy(m.owned, assigned)
	}
}

// distribute is what the leader of a classic group does: all to one. A cooperative leader chooses the newest member, so that
// partitions move, and leaves out those that another member still owns.
func (s *consumerSim) distribute(members []kmsg.JoinGroupResponseMember) map[string]string {
	if len(members) == 0 {
		return nil
	}
	x, chosen := kmsg.NewConsumerMemberAssignment(), members[0].MemberID
	if s.cooperative {
		x.UserData, chosen = []byte("as librdkafka sends it"), members[len(members)-1].MemberID
	}
	withheld := map[string][]int32{}
	for _, m := range members {
		sub := kmsg.NewConsumerMemberMetadata()
		if err := sub.ReadFrom(m.ProtocolMetadata); err != nil {
			s.t.Errorf("subscription %x: %v", m.ProtocolMetadata, err)
		}
		for _, t := range sub.OwnedPartitions {
			if m.MemberID != chosen {
				withheld[t.Topic] = append(withheld[t.Topic], t.Partitions...)
			}
		}
	}

	for t := range s.s.Metadata().Topics() {
		at := kmsg.ConsumerMemberAssignmentTopic{Topic: t.Name}
		for i := range t.Partitions() {
			if !slices.Contains(withheld[t.Name], i) {
				at.Partitions = append(at.Partitions, i)
			}
		}
		x.Topics = append(x.Topics, at)
	}
	return map[string]string{chosen: string(x.AppendTo(nil))}
}

func (s *consumerSim) leaveGroup(m *simMember) {
	if m.classic {
		if m.member != "" {
			s.call(func(coord.Ticket) coord.Result {
				req := kmsg.NewPtrLeaveGroupRequest()
				req.Group, req.Members = m.group, []kmsg.LeaveGroupRequestMember{{MemberID: m.member}}
				return s.s.Leave(s.now, req)
			})
		}
	} else {
		req := kmsg.NewPtrConsumerGroupHeartbeatRequest()
		req.Version, req.Group, req.MemberID, req.MemberEpoch = 1, m.group, m.id, -1
		s.call(func(coord.Ticket) coord.Result { return s.s.ConsumerHeartbeat(s.now, req, consumer.Caller{}) })
	}
	clear(m.owned)
}

// isMember tells whether the coordinator has the client as a member.
func (s *consumerSim) isMember(m *simMember) bool {
	id := m.id
	if m.classic {
		id = m.member
	}
	switch g := s.s.group(m.group).(type) {
	case *consumer.Group:
		return slices.ContainsFunc(g.Describe().Members, func(d kmsg.ConsumerGroupDescribeResponseGroupMember) bool {
			return d.MemberID == id
		})
	case *classic.Group:
		current := g.State() == classic.Stable && g.Generation() == m.generation
		return (current || s.cooperative) && slices.ContainsFunc(g.Members(), func(c classic.Member) bool { return c.ID == id })
	}
	return false
}

func (s *consumerSim) checkOwners(where string) {
	s.t.Helper()
	owner := map[string]*simMember{}
	for _, m := range s.members {
		if len(m.owned) == 0 {
			continue
		}
		if !s.isMember(m) {
			if s.cooperative && m.classic {
				clear(m.owned) // No coordinator can protect the partitions of a client whose session has expired.
			}
			continue
		}
		for p := range m.owned {
			if o := owner[m.group+" "+p]; o != nil {
				s.t.Errorf("%s: %s %s is owned by %s%s and %s%s", where, m.group, p, o.id, o.member, m.id, m.member)
			}
			owner[m.group+" "+p] = m
		}
	}
}

func (s *consumerSim) checkReplay(where string) {
	s.t.Helper()
	all, committed, compacted := s.replay(len(s.log)), s.replay(s.committed), s.replayCompacted()
	for _, id := range []string{"g0", "g1"} {
		live, _ := s.s.group(id).(*consumer.Group)
		again, _ := all.group(id).(*consumer.Group)
		if got, want := stored(again), stored(live); got != want {
			s.t.Errorf("%s: group %s replayed\n%s live\n%s", where, id, got, want)
		}
		clean, _ := compacted.group(id).(*consumer.Group)
		if got, want := stored(clean), stored(live); got != want {
			s.t.Errorf("%s: group %s from a compacted log\n%s live\n%s", where, id, got, want)
		}
		var visible, shown *consumer.Group
		if e := s.s.groups[id]; e != nil {
			visible, _ = e.visible.(*consumer.Group)
		}
		if e := committed.groups[id]; e != nil {
			shown, _ = e.visible.(*consumer.Group)
		}
		if got, want := stored(visible), stored(shown); got != want {
			s.t.Errorf("%s: group %s committed view\n%s, the committed log says\n%s", where, id, got, want)
		}
	}
}

func stored(g *consumer.Group) string {
	if g == nil {
		return "none"
	}
	d := g.Describe()
	text := fmt.Sprintf("%s epoch %d target %d\n", d.State, d.Epoch, d.AssignmentEpoch)
	for _, m := range d.Members {
		text += fmt.Sprintf("  %s epoch %d topics %v %q type %d has %v, is to have %v\n", m.MemberID, m.MemberEpoch, m.SubscribedTopics,
			*m.SubscribedTopicRegex, m.MemberType, partitionsOf(m.Assignment), partitionsOf(m.TargetAssignment))
	}
	for _, r := range g.Tombstones() {
		text += fmt.Sprintf("%q ", r.Key)
	}
	return text
}

func partitionsOf(a kmsg.Assignment) (all []string) {
	for _, t := range a.TopicPartitions {
		all = append(all, fmt.Sprint(t.Topic, t.Partitions))
	}
	return all
}

func (s *consumerSim) checkSettled(seed int64) {
	s.t.Helper()
	for _, id := range []string{"g0", "g1"} {
		if state := s.state(id); state != "Stable" {
			s.t.Errorf("seed %d: group %s ends %s", seed, id, state)
		}
		subscribed, owned := map[string]bool{}, map[string]bool{}
		for _, m := range s.members {
			if m.group != id {
				continue
			}
			topics := m.topics
			if m.pattern != nil {
				topics = []string{"a", "b"}
			}
			for _, t := range topics {
				for i := range s.s.Metadata().Topic(t).Partitions() {
					subscribed[fmt.Sprintf("%s-%d", t, i)] = true
				}
			}
			for p := range m.owned {
				owned[p] = true
			}
		}
		if got, want := sortedKeys(owned), sortedKeys(subscribed); !slices.Equal(got, want) {
			s.t.Errorf("seed %d: members of %s own %v, of %v", seed, id, got, want)
		}
	}
}
