// SPDX-License-Identifier: Apache-2.0

// Goal: whatever brokers do, no acknowledged record is lost, nobody leads
// twice, and nothing is stranded that somebody holds.
//
// Method: plan and sessions as they are, over a metadata log that is one Image;
// brokers are models that follow it late, append, fetch, acknowledge as KIP-966
// says (nothing below min.insync.replicas), and propose ISRs on what they know.
// One goroutine, one seed: killed, stopped, silent and returning brokers, lost
// disks and tails, controllers that begin again without sessions, refused
// connections, controlled shutdown, preferred leaders, reassignments.
package controller

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/broker/meta"
	"gregor/internal/broker/meta/plan"
	"gregor/internal/testing/seeds"
)

const simSession = 2 * time.Second

type world struct {
	t       *testing.T
	seed    uint64
	rng     *rand.Rand
	now     time.Time
	img     *meta.Image
	history []*meta.Image // all versions, for brokers that lag
	s       *sessions
	brokers []*simBroker
	parts   map[int32]*simPartition
	topic   meta.UUID
	log     []string

	lostDisks bool
}

// simBroker is one node. Logs survive a kill; a lost disk takes them away.
type simBroker struct {
	id            int32
	alive         bool
	frozen        time.Time // stopped until then
	img           *meta.Image
	epoch         int64
	serial        byte // of the incarnation
	dir           byte // of the directory
	wiped         bool // lost its disk, and has not registered since
	stopping      bool
	let           bool
	lastHeartbeat time.Time
	logs          map[int32]*simLog
	leads         map[int32]*simLeader
	tails         map[int32]bool // lost their tails, told when it registers
}

type simPartition struct {
	acked   []int32         // ids that were acknowledged
	leaders map[int32]int32 // epoch -> leader
	next    int32
	clean   bool // no unclean election so far
}

func (w *world) Uint64() uint64 { return w.rng.Uint64() }

// simSchema gives min.insync.replicas and forbids unclean elections.
type simSchema struct{ min int }

func (simSchema) IsList(meta.ResourceType, string) bool { return false }
func (s simSchema) Default(_ meta.ResourceType, key string) (string, bool) {
	if key == "min.insync.replicas" {
		return strconv.Itoa(s.min), true
	}
	return "false", true
}
func (simSchema) Validate(meta.Resource, map[string]string, map[string]string) error { return nil }
func (simSchema) Topic(*meta.Image, map[string]string) []plan.TopicSetting           { return nil }

func (w *world) env() plan.Env {
	return plan.Env{Random: w, Schema: simSchema{w.min()}, RecentlyHeard: func(id int32) bool { return w.s.recentlyHeard(id, w.now) },
		AwaitHeartbeat: func(id int32) { w.s.awaited[id] = true }, AwaitingHeartbeat: func(id int32) bool { return w.s.awaited[id] }}
}

func (w *world) min() int { return int(w.seed%3) + 1 }

func newWorld(t *testing.T, seed uint64, brokers, partitions int) *world {
	w := &world{t: t, seed: seed, rng: rand.New(rand.NewPCG(seed, 7)), now: time.Unix(1e9, 0), img: meta.Empty(),
		s: newSessions(simSession), parts: map[int32]*simPartition{}, topic: meta.UUID{15: 9}}
	w.commit("found", []meta.Record{meta.ClusterRecord{ID: "c"}, meta.TopicRecord{Name: "t", ID: w.topic}})
	for i := range int32(brokers) {
		b := &simBroker{id: i + 1, dir: byte(i + 1), logs: map[int32]*simLog{}}
		w.brokers = append(w.brokers, b)
		w.start(b)
		w.heartbeat(b)
	}
	for p := range int32(partitions) {
		replicas := []int32{}
		for _, i := range w.rng.Perm(brokers)[:min(3, brokers)] {
			replicas = append(replicas, int32(i+1))
		}
		dirs := make([]meta.UUID, len(replicas))
		for i, r := range replicas {
			dirs[i] = w.broker(r).dirID()
		}
		w.parts[p] = &simPartition{leaders: map[int32]int32{}, clean: true}
		w.commit("create", []meta.Record{meta.PartitionRecord{Topic: w.topic, Index: p,
			Partition: meta.Partition{Replicas: replicas, Dirs: dirs, ISR: replicas, Leader: replicas[0]}}})
	}
	return w
}

func (w *world) broker(id int32) *simBroker { return w.brokers[id-1] }

func (b *simBroker) dirID() meta.UUID { return meta.UUID{0: 0xd, 14: byte(b.id), 15: b.dir} }

func (b *simBroker) runs(now time.Time) bool { return b.alive && !now.Before(b.frozen) }

func (w *world) note(format string, args ...any) {
	w.log = append(w.log, fmt.Sprintf("%6d ms v%d ", w.now.UnixMilli()-1e12, w.img.Version())+fmt.Sprintf(format, args...))
}

func (w *world) fatal(format string, args ...any) {
	w.t.Helper()
	from := max(0, len(w.log)-60)
	for _, l := range w.log[from:] {
		w.t.Log(l)
	}
	w.t.Fatalf("seed %d: %s", w.seed, fmt.Sprintf(format, args...))
}

// commit folds records in and checks what must hold of every version.
func (w *world) commit(why string, records []meta.Record) {
	if len(records) == 0 {
		return
	}
	before := w.img
	next, _, err := before.With(records)
	if err != nil {
		w.fatal("%s: %v", why, err)
	}
	w.img = next
	w.history = append(w.history, next)
	w.s.update(next, w.now, w.now)
	w.note("%s", why)
	t := next.Topic("t")
	for i, p := range t.Partitions() {
		old := before.Partition("t", i)
		if old != nil && p.Equal(old) {
			continue
		}
		w.note("  %d: leader %d epoch %d.%d isr %v elr %v last %v replicas %v", i, p.Leader, p.LeaderEpoch, p.PartitionEpoch, p.ISR, p.ELR, p.LastELR, p.Replicas)
		if old != nil {
			w.checkChange(i, old, p)
		}
		w.checkState(i, p)
	}
}

// start registers a new process of b; refused registrations leave it down.
func (w *world) start(b *simBroker) {
	b.serial++
	r := plan.Registration{ID: b.id, ClusterID: "c", Incarnation: meta.UUID{1: byte(b.id), 2: b.serial}, Dirs: []meta.UUID{b.dirID()},
		Voter: &meta.Controller{ID: b.id, Directory: meta.UUID{5: byte(b.id)}}, Clean: -1, Checked: true}
	for _, p := range sortedKeys(b.tails) {
		r.Losses = append(r.Losses, plan.ReplicaLoss{Topic: w.topic, Partition: p, Loss: plan.LostEnd})
	}
	records, epoch, err := plan.RegisterBroker(w.img, r, w.env())
	if errors.Is(err, kerr.DuplicateBrokerRegistration) {
		return
	}
	if err != nil {
		w.fatal("register %d: %v", b.id, err)
	}
	w.commit(fmt.Sprintf("register %d", b.id), records)
	b.alive, b.epoch, b.img, b.leads, b.wiped, b.tails = true, epoch, w.img, map[int32]*simLeader{}, false, nil
	b.stopping, b.let, b.frozen = false, false, time.Time{}
	var moves []plan.DirAssignment
	if w.img.Topic("t") != nil {
		for i, p := range w.img.Topic("t").Partitions() {
			if p.HasReplica(b.id) && p.Dir(b.id) != b.dirID() {
				moves = append(moves, plan.DirAssignment{Dir: b.dirID(), Topic: w.topic, Partition: i})
			}
		}
	}
	if len(moves) > 0 {
		records, _, err := plan.AssignDirs(w.img, b.id, b.epoch, moves, w.env())
		if err != nil {
			w.fatal("assign %d: %v", b.id, err)
		}
		w.commit(fmt.Sprintf("assign %d", b.id), records)
	}
	w.follow(b, w.img)
}

func sortedKeys(m map[int32]bool) (out []int32) {
	for k := range m {
		out = append(out, k)
	}
	slices.Sort(out)
	return out
}

func (w *world) kill(b *simBroker) {
	if b.alive {
		w.s.disconnected(b.id, b.epoch) // its connection goes with it
	}
	w.vanish(b)
}

// vanish ends b as a power cut does: nobody hears of it.
func (w *world) vanish(b *simBroker) {
	if b.alive {
		w.note("%d is gone", b.id)
	}
	b.alive, b.leads = false, nil
}

// loseDisk replaces the directory; loseTails cuts logs as an unclean stop of a
// topic that is not durable does.
func (w *world) loseDisk(b *simBroker) {
	w.note("disk of %d is lost", b.id)
	w.lostDisks = true
	b.dir += 20
	b.wiped, b.logs, b.tails = true, map[int32]*simLog{}, nil
}

func (w *world) loseTails(b *simBroker) {
	for _, p := range sortedLogs(b.logs) {
		if l := b.logs[p]; len(l.entries) > 0 && w.rng.IntN(2) == 0 {
			l.entries = l.entries[:w.rng.IntN(len(l.entries)+1)]
			if b.tails == nil {
				b.tails = map[int32]bool{}
			}
			b.tails[p] = true
		}
	}
	w.note("tails of %d are lost: %v", b.id, sortedKeys(b.tails))
}

func sortedLogs(m map[int32]*simLog) (out []int32) {
	for k := range m {
		out = append(out, k)
	}
	slices.Sort(out)
	return out
}

func (w *world) heartbeat(b *simBroker) {
	if !b.runs(w.now) {
		return
	}
	b.lastHeartbeat = w.now
	w.follow(b, w.img)
	back := w.s.heartbeat(b.id, b.epoch, b.img.Version(), w.now)
	records, reply, err := plan.Heartbeat(w.img, plan.HeartbeatRequest{
		Broker:   b.id,
		Epoch:    b.epoch,
		Applied:  b.img.Version(),
		ShutDown: b.stopping,
	}, w.s.appliedByOthers(b.id), w.env())
	if err != nil {
		w.fatal("heartbeat of %d: %v", b.id, err)
	}
	w.commit(fmt.Sprintf("heartbeat %d", b.id), records)
	if back {
		w.electPostponed()
	}
	if b.stopping && reply.ShutDown {
		w.kill(b)
	}
}

func (w *world) electPostponed() {
	for more := true; more; {
		var records []meta.Record
		records, more = plan.ElectPostponed(w.img, 3, w.env())
		w.commit("settle", records)
	}
}

// newController forgets all sessions.
func (w *world) newController() {
	w.note("a new controller")
	w.s = newSessions(simSession)
	w.s.reset(w.img, w.rng.Int32N(int32(len(w.brokers)))+1, w.now)
}

func (w *world) tick() {
	w.now = w.now.Add(time.Duration(w.rng.IntN(200)) * time.Millisecond)
	if ids := w.s.expired(w.now); len(ids) > 0 {
		w.commit(fmt.Sprintf("fence %v", ids), plan.FenceBrokers(w.img, ids, w.env()))
	}
	for _, b := range w.brokers {
		if b.alive && w.now.Sub(b.lastHeartbeat) > 400*time.Millisecond {
			w.heartbeat(b)
		}
	}
}

func (w *world) reassign() {
	req := kmsg.NewPtrAlterPartitionAssignmentsRequest()
	req.AllowReplicationFactorChange = true
	rt := kmsg.NewAlterPartitionAssignmentsRequestTopic()
	rt.Topic = "t"
	rp := kmsg.NewAlterPartitionAssignmentsRequestTopicPartition()
	rp.Partition = w.rng.Int32N(int32(len(w.parts)))
	if w.rng.IntN(3) > 0 {
		for _, i := range w.rng.Perm(len(w.brokers))[:1+w.rng.IntN(3)] {
			rp.Replicas = append(rp.Replicas, int32(i+1))
		}
	}
	rt.Partitions = append(rt.Partitions, rp)
	req.Topics = append(req.Topics, rt)
	records, _ := plan.AlterReassignments(w.img, req, w.env())
	w.commit("reassign", records)
}

// step does one thing; disasters are rare.
func (w *world) step() {
	b := w.brokers[w.rng.IntN(len(w.brokers))]
	i := w.rng.Int32N(int32(len(w.parts)))
	switch n := w.rng.IntN(1000); {
	case n < 250:
		w.append(b, i)
	case n < 600:
		w.fetch(b, i)
	case n < 700:
		w.propose(b, i, true)
	case n < 800:
		if b.runs(w.now) { // some version between its own and the newest
			own := b.img.Version()
			w.follow(b, w.history[own-1+w.rng.Int64N(w.img.Version()-own+1)])
		}
	case n < 900:
		w.tick()
	case n < 920:
		w.kill(b)
		if w.rng.IntN(5) == 0 {
			w.loseTails(b)
		}
	case n < 970:
		if !b.alive {
			w.start(b)
		}
	case n < 975:
		if b.alive {
			b.frozen = w.now.Add(time.Duration(w.rng.IntN(6000)) * time.Millisecond)
		}
	case n < 979:
		w.newController()
	case n < 982:
		if b.alive && !w.img.Broker(b.id).Fenced {
			b.stopping = true
		}
	case n < 985:
		records, _ := plan.ElectPreferredLeaders(w.img, 5, w.env())
		w.commit("prefer", records)
	case n < 990: // the host refuses connections
		if !b.alive {
			w.commit("refused", plan.FenceBrokers(w.img, []int32{b.id}, w.env()))
		}
	case n < 993:
		w.reassign()
	case n < 994:
		if !b.alive && w.rng.IntN(4) == 0 {
			w.loseDisk(b)
		}
	case n < 995:
		for _, b := range w.brokers {
			w.kill(b)
		}
		w.newController()
	}
	w.checkEligible()
}

// heal lets everybody come back and catch up.
func (w *world) heal() {
	for _, b := range w.brokers {
		b.frozen = (time.Time{})
		if b.stopping {
			w.kill(b) // it never comes back from that
		}
	}
	for range 60 {
		for _, j := range w.rng.Perm(len(w.brokers)) {
			b := w.brokers[j]
			if !b.alive {
				w.start(b)
			}
			w.heartbeat(b)
			w.checkEligible()
		}
		for i := range int32(len(w.parts)) {
			for _, b := range w.brokers {
				w.fetch(b, i)
				w.append(b, i)
			}
			for _, b := range w.brokers {
				w.catchUp(b, i)
			}
		}
		w.tick()
		w.checkEligible()
	}
}

func TestMembersSim(t *testing.T) {
	t.Parallel()
	for seed := range seeds.All(t, 16, 12) {
		w := newWorld(t, seed, 3+int(seed%3), 4)
		for range 3000 {
			w.step()
		}
		w.heal()
		for i, p := range w.img.Topic("t").Partitions() {
			// With a disk lost, nobody can know that another replica holds all.
			if p.Leader == meta.NoLeader && !w.lostDisks {
				w.fatal("partition %d has no leader, though no disk was lost: %+v", i, p)
			}
		}
	}
}

// TestAllKilledAtOnceSim: all brokers die at one moment, one disk is lost, and
// they come back in any order, before or after their sessions ended: every
// partition is led again, by somebody who holds all that was acknowledged.
func TestAllKilledAtOnceSim(t *testing.T) {
	t.Parallel()
	for seed := range seeds.All(t, 16, 12) {
		w := newWorld(t, seed, 3+int(seed%3), 4)
		w.heal()
		for i, p := range w.img.Topic("t").Partitions() {
			if len(p.ISR) != len(p.Replicas) {
				w.fatal("partition %d is not in sync before the test: %+v", i, p)
			}
		}
		lost := w.brokers[w.rng.IntN(len(w.brokers))]
		if seed/6%2 == 0 { // its whole machine, so that its connections stay open
			w.vanish(lost)
		}
		for _, b := range w.brokers {
			w.kill(b)
		}
		if seed%2 == 0 {
			w.newController() // the controllers died too
		}
		w.loseDisk(lost)
		soon := w.rng.IntN(2) == 0 // the others are back before anybody misses that one
		for range w.rng.IntN(40) {
			if !soon {
				w.tick()
			}
		}
		for _, j := range w.rng.Perm(len(w.brokers)) {
			if soon && w.brokers[j] == lost {
				continue // after the others: heal starts it
			}
			for range w.rng.IntN(8) {
				w.tick()
			}
			w.start(w.brokers[j])
			if soon {
				w.heartbeat(w.brokers[j])
			}
			w.checkEligible()
		}
		w.heal()
		for i, p := range w.img.Topic("t").Partitions() {
			if p.Leader == meta.NoLeader || p.Recovering || w.broker(p.Leader).lacks(i, w.parts[i].acked) >= 0 {
				w.fatal("partition %d is stranded or lost records: %+v", i, p)
			}
		}
	}
}
