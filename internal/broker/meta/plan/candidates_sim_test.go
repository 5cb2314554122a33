// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/broker/meta"
	"gregor/internal/testing/assert"
	"gregor/internal/testing/seeds"
)

// TestAllButOneHistories runs the controller's decisions against replicas that flush late, crash and lose their disks. No leader
// may lack an acknowledged record, and after a power cut of all nodes any two members of the ISR must elect one. After
// all disks were full or had failed, the replicas must elect one too.
func TestAllButOneHistories(t *testing.T) {
	t.Parallel()
	for seed := range seeds.All(t, 400, 1) {
		w := newFlushWorld(t, seed)
		for range 150 {
			w.step()
		}
	}
}

// flushNode is a broker with one replica. A log is the list of its records' leader epochs.
type flushNode struct {
	id           int32
	memory, disk []int32
	// told is the log as the leader last heard of it. A crash does not take the report back.
	told []int32

	runs, stalls, isFull, dirFailed bool
	dir                             meta.UUID
	cleanEpoch                      int64
	// heard and awaited are the controller's view of its heartbeats.
	heard, awaited bool
}

// flushWorld is the partition of the topic trio on four brokers. It implements Logs.
type flushWorld struct {
	t     *testing.T
	seed  uint64
	rng   *rand.Rand
	img   *meta.Image
	env   Env
	nodes []*flushNode

	acknowledged []int32
	// questions has nil for those that are not answered yet.
	questions map[flushQuestion]*LogEnd
	history   []string
	ids       byte
}

type flushQuestion struct {
	brokerEpoch int64
	leaderEpoch int32
}

func newFlushWorld(t *testing.T, seed uint64) *flushWorld {
	w := &flushWorld{t: t, seed: seed, rng: rand.New(rand.NewPCG(seed, 0)), questions: map[flushQuestion]*LogEnd{}}
	w.img = withChanges(t, allButOneTrio(t), allBrokers, fmt.Sprint("unclean.leader.election.enable=", seed%2 == 0))
	w.img = with(t, w.img, meta.RemoveTopicRecord{ID: w.img.Topic("old").ID}, meta.RemoveTopicRecord{ID: w.img.Topic("wide").ID})
	for range 20 { // New broker epochs follow the version, and must be above the present ones.
		w.img = with(t, w.img)
	}
	w.img = w.img.Indexed()
	for b := range w.img.Brokers() {
		w.nodes = append(w.nodes, &flushNode{id: b.ID, runs: true, heard: true, dir: b.Dirs[0], cleanEpoch: -1})
	}

	w.env = env()
	w.env.Schema, w.env.Logs = defaultsSchema{}, w
	w.env.RecentlyHeard = func(id int32) bool { return w.node(id).heard }
	w.env.AwaitHeartbeat = func(id int32) { w.node(id).awaited = true }
	w.env.AwaitingHeartbeat = func(id int32) bool { return w.node(id).awaited }
	return w
}

func (w *flushWorld) node(id int32) *flushNode { return w.nodes[id-1] }

func (w *flushWorld) partition() *meta.Partition { return w.img.Partition("trio", 0) }

func (w *flushWorld) End(b *meta.Broker, at PartitionAtEpoch) (*LogEnd, bool) {
	q := flushQuestion{b.Epoch, at.Epoch}
	answer := w.questions[q]
	w.questions[q] = answer
	return answer, false
}

func (*flushWorld) WithoutLog(*meta.Broker) map[PartitionID]bool { return nil }
func (*flushWorld) RunsFenced(*meta.Broker) bool                 { return false }
func (*flushWorld) JustReturned(*meta.Broker) bool               { return false }

func (w *flushWorld) step() {
	n := w.nodes[w.rng.IntN(len(w.nodes))]
	switch k := w.rng.IntN(112); {
	case k < 25:
		w.replicate()
	case k < 55:
		w.start(n)
		w.heartbeat(n)
	case k < 61:
		n.stalls = !n.stalls
	case k < 67:
		w.crash(n)
	case k < 69:
		w.stopCleanly(n)
	case k < 76:
		w.fence(n)
	case k < 79:
		n.heard = false
	case k < 82:
		w.propose(difference(w.partition().ISR, []int32{n.id}))
	case k < 88:
		w.setMinimum(1 + w.rng.IntN(3))
	case k < 91:
		w.reassign()
	case k < 93:
		w.changeController()
	case k < 94:
		n.dirFailed = true
		n.memory = n.disk
	case k < 95:
		w.crash(n)
		n.memory, n.disk = nil, nil
		n.dir = w.newID()
	case k < 100:
		w.cutAllPower()
	case k < 102:
		n.isFull = w.rng.IntN(2) == 0
	case k < 108:
		w.leaveForDisk(n)
	case k < 110:
		w.damage(n)
	default:
		w.spoilAllDisks()
	}
}

func (w *flushWorld) newID() meta.UUID {
	w.ids++
	return meta.UUID{0: 0xe, 15: w.ids}
}

// apply commits the records of a decision, and checks the result.
func (w *flushWorld) apply(what string, records []meta.Record) {
	before := w.partition()
	w.img = with(w.t, w.img, records...)
	p := w.partition()
	if p.Equal(before) {
		return
	}
	w.history = append(w.history, what+": "+unflushedMembers(w.img))

	for _, n := range w.nodes {
		if !p.HasReplica(n.id) {
			n.memory, n.disk = nil, nil
		}
		if p.Leader != before.Leader || !p.InSync(n.id) {
			n.told = nil
		}
	}
	if leader := w.leader(); leader != nil && sharedRecords(leader.memory, w.acknowledged) < len(w.acknowledged) {
		w.fail(fmt.Sprintf("leader %d has %v, and %v were acknowledged", leader.id, leader.memory, w.acknowledged))
	}
}

func (w *flushWorld) fail(what string) {
	w.t.Fatalf("SEED=%d: %s, after:\n%s", w.seed, what, strings.Join(w.history, "\n"))
}

func (n *flushNode) serves() bool { return n.runs && !n.dirFailed }

// leader returns nil unless the leader can serve its log.
func (w *flushWorld) leader() *flushNode {
	if id := w.partition().Leader; id != meta.NoLeader && w.node(id).serves() {
		return w.node(id)
	}
	return nil
}

func sharedRecords(a, b []int32) (n int) {
	for n < len(a) && n < len(b) && a[n] == b[n] {
		n++
	}
	return n
}

// replicate lets the leader append, most followers fetch, and the disks that do not stall flush.
func (w *flushWorld) replicate() {
	leader := w.leader()
	if leader == nil {
		return
	}
	if w.rng.IntN(4) > 0 && !leader.isFull {
		leader.memory = append(slices.Clip(leader.memory), w.partition().LeaderEpoch)
	}

	for _, id := range w.partition().Replicas {
		n := w.node(id)
		same := sharedRecords(n.disk, leader.memory)
		if !n.serves() || n.isFull || w.rng.IntN(8) == 0 || (n.stalls && same < len(n.disk)) {
			continue // A stalled disk cannot make a truncation durable.
		}
		n.memory, n.told = leader.memory, leader.memory
		if !n.stalls {
			n.disk = n.memory
		}
	}
	w.commit(leader)

	for _, id := range w.partition().Replicas {
		n, p := w.node(id), w.partition()
		if n.serves() && p.HasReplica(id) && !p.InSync(id) && n.told != nil && slices.Equal(n.disk, leader.memory) {
			w.propose(append(slices.Clone(p.ISR), id))
		}
	}
}

func (w *flushWorld) commit(leader *flushNode) {
	p := w.partition()
	minimum := EffectiveMinISR(w.img, w.img.Topic("trio"), p)
	if len(p.ISR) < minimum {
		return
	}

	upTo := len(leader.memory)
	var flushed []int
	for _, id := range p.ISR {
		upTo = min(upTo, sharedRecords(w.node(id).told, leader.memory))
		flushed = append(flushed, sharedRecords(w.node(id).disk, leader.memory))
	}
	slices.Sort(flushed)
	if minimum >= 2 && len(p.ISR) > minimum {
		flushed = flushed[1:]
	}
	upTo = min(upTo, flushed[0])
	if upTo > len(w.acknowledged) {
		w.acknowledged = leader.memory[:upTo]
		if len(p.Candidates) > 0 {
			w.fail("a record is committed that the candidates need not have")
		}
	}
}

func (w *flushWorld) propose(isr []int32) {
	leader, p := w.leader(), w.partition()
	if leader == nil {
		return
	}
	proposal := ISRProposal{Topic: w.img.Topic("trio").ID, LeaderEpoch: p.LeaderEpoch, PartitionEpoch: p.PartitionEpoch}
	for _, id := range isr {
		proposal.ISR = append(proposal.ISR, ISRMember{id, w.img.Broker(id).Epoch})
	}
	records, _, err := AlterPartition(w.img, leader.id, w.img.Broker(leader.id).Epoch, []ISRProposal{proposal}, w.env)
	assert.NoError(w.t, err)
	w.apply(fmt.Sprint("proposal ", isr), records)
}

func (w *flushWorld) crash(n *flushNode) {
	n.runs, n.memory = false, n.disk
}

func (w *flushWorld) stopCleanly(n *flushNode) {
	if n.serves() {
		n.runs, n.disk = false, n.memory
		if !n.isFull { // The marker needs space.
			n.cleanEpoch = w.img.Broker(n.id).Epoch
		}
	}
}

// leave sends a request whether or not the replica is a member, because a broker may have old metadata.
func (w *flushWorld) leave(n *flushNode, reason LeaveReason) (isGranted bool) {
	at := PartitionAtEpoch{Topic: w.img.Topic("trio").ID, Epoch: w.partition().LeaderEpoch}
	records, err := LeaveISR(w.img, n.id, w.img.Broker(n.id).Epoch, []LeavingReplica{{at, reason}}, w.env)
	assert.NoError(w.t, err)
	w.apply(fmt.Sprint(n.id, " leaves with reason ", reason), records)
	return len(records) > 0
}

func (w *flushWorld) leaveForDisk(n *flushNode) {
	switch {
	case !n.runs:
	case n.dirFailed:
		w.leave(n, LeaveDiskFailed)
	case n.isFull:
		w.leave(n, LeaveDiskFull)
	}
}

// damage empties a log that may leave. One that must stay is repaired in place, which this world does not have.
func (w *flushWorld) damage(n *flushNode) {
	if n.runs && w.leave(n, []LeaveReason{LeaveLogDamaged, LeaveUnexplained}[w.rng.IntN(2)]) {
		n.memory, n.disk, n.told = nil, nil, nil
	}
}

// spoilAllDisks fills or fails every disk at once, and starts all brokers again. Requests to leave race with the heartbeats.
func (w *flushWorld) spoilAllDisks() {
	p := w.partition()
	minimum := EffectiveMinISR(w.img, w.img.Topic("trio"), p)
	if !w.isSettled() || minimum < 2 || len(p.ISR) < 2 || isReassigning(p) {
		return
	}
	w.history = append(w.history, "all disks are full or fail")
	for _, n := range w.nodes {
		if w.rng.IntN(3) == 0 {
			n.isFull = true
		} else {
			n.dirFailed, n.memory = true, n.disk
		}
	}

	for range w.rng.IntN(12) {
		n := w.nodes[w.rng.IntN(len(w.nodes))]
		if w.rng.IntN(3) == 0 {
			w.heartbeat(n)
		} else {
			w.leaveForDisk(n)
		}
	}

	for _, n := range w.nodes {
		w.crash(n)
		n.isFull = false
	}
	for _, i := range w.rng.Perm(len(w.nodes)) {
		w.start(w.nodes[i])
	}
	for range 3 {
		for _, n := range w.nodes {
			w.heartbeat(n)
		}
	}
	if w.leader() == nil {
		w.fail("every disk is back, and nobody leads")
	}
}

// start registers a broker that does not run. One whose directory has failed is sometimes restarted.
func (w *flushWorld) start(n *flushNode) {
	if n.serves() || (n.runs && w.rng.IntN(2) == 0) {
		return
	}
	n.heard = false
	if !slices.Contains(w.img.Broker(n.id).Dirs, n.dir) {
		w.fence(n)
	}

	r := Registration{
		ID: n.id, ClusterID: "c", Incarnation: w.newID(), Dirs: []meta.UUID{n.dir}, Clean: n.cleanEpoch, Checked: true,
		Features: w.img.Broker(n.id).Features,
	}
	records, epoch, err := RegisterBroker(w.img, r, w.env)
	assert.NoError(w.t, err)
	n.cleanEpoch, n.awaited = -1, false
	w.apply(fmt.Sprint(n.id, " registers"), records)
	n.runs, n.dirFailed = true, false

	records, _, err = AssignDirs(w.img, n.id, epoch, []DirAssignment{{Dir: n.dir, Topic: w.img.Topic("trio").ID}}, w.env)
	assert.NoError(w.t, err)
	w.apply(fmt.Sprint(n.id, " names its directory"), records)
}

// heartbeat also answers the controller's question, if the partition still has no leader in that epoch.
func (w *flushWorld) heartbeat(n *flushNode) {
	if !n.runs {
		return
	}
	n.heard, n.awaited = true, false
	beat := HeartbeatRequest{Broker: n.id, Epoch: w.img.Broker(n.id).Epoch, Applied: w.img.Version()}
	if n.dirFailed {
		beat.Offline = []meta.UUID{n.dir}
	}

	q := flushQuestion{beat.Epoch, w.partition().LeaderEpoch}
	if _, isAsked := w.questions[q]; isAsked && n.serves() && w.partition().Leader == meta.NoLeader {
		end := LogEnd{LastEpoch: -1, End: int64(len(n.memory))}
		if len(n.memory) > 0 && w.rng.IntN(4) > 0 {
			end.LastEpoch = n.memory[len(n.memory)-1]
		}
		w.questions[q] = &end
	}

	records, _, err := Heartbeat(w.img, beat, true, w.env)
	assert.NoError(w.t, err)
	w.apply(fmt.Sprint("heartbeat of ", n.id), records)
	records, _ = ElectPostponed(w.img, 10, w.env)
	w.apply("postponed", records)

	if p := w.partition(); n.serves() && p.Leader == n.id && len(p.Marked) > 0 && len(p.ISR) > len(p.Marked)+1 {
		w.fail("a marked member stays although the leader runs")
	}
}

func (w *flushWorld) fence(n *flushNode) {
	n.heard = false
	w.apply(fmt.Sprint(n.id, " is fenced"), FenceBrokers(w.img, []int32{n.id}, w.env))
}

func (w *flushWorld) changeController() {
	clear(w.questions)
	for _, n := range w.nodes {
		n.heard, n.awaited = false, false
	}
}

func (w *flushWorld) setMinimum(minimum int) {
	change := kmsg.IncrementalAlterConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: "trio"}
	change.Configs = []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: setMinISR, Value: new(fmt.Sprint(minimum))}}
	req := &kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{change}}
	records, resp := IncrementalAlterConfigs(w.img, req, w.env)
	check(w.t, "a change of the minimum", resp.Resources[0].ErrorCode, nil)
	w.history = append(w.history, fmt.Sprint("the minimum is ", minimum))
	w.apply("trimmed", records)
}

// reassign asks for one to four replicas, or for a cancellation. The controller may refuse.
func (w *flushWorld) reassign() {
	var target []int32
	for _, i := range w.rng.Perm(len(w.nodes))[:[]int{0, 0, 1, 2, 3, 3, 3, 4}[w.rng.IntN(8)]] {
		target = append(target, w.nodes[i].id)
	}

	hasAll := func(n *flushNode) bool { return sharedRecords(n.disk, w.acknowledged) == len(w.acknowledged) }
	isr := w.partition().ISR
	wasSafe := w.isSettled() && countIf(isr, func(id int32) bool { return hasAll(w.node(id)) }) >= max(2, len(isr)-1)
	records, _ := AlterReassignments(w.img, reassignRequest("trio", 0, target), w.env)
	w.apply(fmt.Sprint("reassignment to ", target), records)
	if target != nil && wasSafe && !slices.ContainsFunc(w.nodes, hasAll) {
		w.fail("no disk has the acknowledged records")
	}
}

// isSettled tells whether the partition has a leader, and the controller knows of every failure in its ISR.
func (w *flushWorld) isSettled() bool {
	p := w.partition()
	hasFailed := func(id int32) bool { return !w.node(id).serves() || !w.img.Broker(id).Active() }
	return w.leader() != nil && len(p.Marked) == 0 && !slices.ContainsFunc(p.ISR, hasFailed)
}

// cutAllPower brings two members of the ISR back. The controller may notice the power cut before, between or after their starts.
func (w *flushWorld) cutAllPower() {
	members := slices.Clone(w.partition().ISR)
	if !w.isSettled() || len(members) < 2 || isReassigning(w.partition()) {
		return
	}
	w.history = append(w.history, "all lose their power")
	for _, n := range w.nodes {
		w.crash(n)
	}

	w.rng.Shuffle(len(members), func(i, j int) { members[i], members[j] = members[j], members[i] })
	returning := []*flushNode{w.node(members[0]), w.node(members[1])}
	for _, n := range returning {
		switch w.rng.IntN(4) {
		case 0:
			w.changeController()
		case 1:
			w.endSessions()
		}
		w.start(n)
		w.heartbeat(n)
	}

	w.endSessions()
	for range 2 {
		w.heartbeat(returning[0])
		w.heartbeat(returning[1])
	}
	if w.leader() == nil {
		w.fail(fmt.Sprintf("%v have returned, and neither leads", members[:2]))
	}
}

// endSessions fences the brokers that do not run, one by one.
func (w *flushWorld) endSessions() {
	for _, n := range w.nodes {
		n.heard = n.heard && n.runs
	}
	for _, i := range w.rng.Perm(len(w.nodes)) {
		if !w.nodes[i].runs {
			w.fence(w.nodes[i])
		}
	}
}
