// SPDX-License-Identifier: Apache-2.0

package quorum

import (
	"fmt"
	"slices"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"gregor/internal/base/invariant"
	"gregor/internal/broker/meta"
	"gregor/internal/protocol/fields"
)

// core is the state machine of one voter, without goroutines and clocks. It is driven by
// Node's loop, and by simulations in tests.
type core struct {
	id        uint64
	rn        *raft.RawNode
	st        *raftStorage
	cfg       coreConfig
	callbacks callbacks

	image   *meta.Image
	applied uint64
	bytes   int64 // of entries applied since the last snapshot
	// unreadableUpTo is the last index up to which applied entries may be unreadable, 0:
	// all can be read. unreadableCause is the error. See libraryStorage.
	unreadableUpTo  uint64
	unreadableCause error
	stopReason      error // why the node must stop; nil: it goes on

	conf               *pb.ConfState
	voters             map[uint64]Voter // those in conf, learners too
	leader             uint64
	leading            bool
	term               uint64
	announced          bool // callbacks.leading was called, and following not since
	followingAnnounced bool // callbacks.following was called, and leading not since
	fastElection       fastElection

	activity map[uint64]*voterActivity // by voter, while leading
	changing *changing                 // nil: no change of voters is in progress

	sequence uint64
	waiting  map[uint64]*meta.Proposal // by sequence; proposed in term by this voter
}

// callbacks are called on the loop, after the disk writes of a step.
type callbacks struct {
	send         func([]*pb.Message)
	committed    func(*meta.Image, *meta.Delta)
	leading      func(term uint64, img *meta.Image)
	following    func()
	members      func(Membership) // the voters have changed
	leaderExited func(leader uint64)
}

type coreConfig struct {
	electionTicks, heartbeatTicks int
}

func newCore(st *raftStorage, cfg coreConfig, h callbacks) (*core, error) {
	c := &core{id: st.state.raftID, st: st, cfg: cfg, callbacks: h, image: st.image, waiting: map[uint64]*meta.Proposal{}}
	snap := st.lastSnapshot()
	c.applied, c.conf = snap.index, snap.conf
	c.setVoters(snap.voters)
	return c, c.startRaft()
}

// startRaft creates the RawNode of Raft's library from the state on disk.
func (c *core) startRaft() error {
	return recoverPanic(func() (err error) {
		c.rn, err = raft.NewRawNode(c.raftConfig())
		return err
	})
}

func (c *core) raftConfig() *raft.Config {
	return &raft.Config{
		ID:                        c.id,
		ElectionTick:              c.cfg.electionTicks,
		HeartbeatTick:             c.cfg.heartbeatTicks,
		Storage:                   libraryStorage{c.st, c},
		Applied:                   c.applied,
		MaxSizePerMsg:             1 << 20,
		MaxCommittedSizePerReady:  4 << 20,
		MaxUncommittedEntriesSize: 64 << 20, // beyond it proposals get ErrDropped
		MaxInflightMsgs:           64,
		MaxInflightBytes:          16 << 20,
		CheckQuorum:               true,
		PreVote:                   true,
		DisableProposalForwarding: true, // proposals are compared with this node's Image
		StepDownOnRemoval:         true,
		Logger:                    raftLogger{},
	}
}

func (c *core) setVoters(vs []Voter) {
	c.voters = make(map[uint64]Voter, len(vs))
	for _, v := range vs {
		c.voters[v.RaftID()] = v
	}
}

// members returns the voters, sorted by id.
func (c *core) members() (vs []Voter) {
	for _, v := range c.voters {
		vs = append(vs, v)
	}
	return sortVoters(vs)
}

func (c *core) membership() Membership {
	m := Membership{Voters: c.members()}
	_, m.Self = c.voters[c.id]
	return m
}

// alone tells whether this is the only voter, which can start an election at once.
func (c *core) alone() bool {
	return len(c.conf.GetVoters()) == 1 && c.conf.GetVoters()[0] == c.id && len(c.conf.GetVotersOutgoing()) == 0
}

// propose proposes a group as one message, so that it needs one append and one sync.
func (c *core) propose(group []*meta.Proposal) {
	group = slices.DeleteFunc(slices.Clone(group), func(p *meta.Proposal) bool {
		late := !c.leading || p.Term != c.term
		if late {
			p.Done(meta.ErrNotLeader)
		}
		return late
	})
	if len(group) == 0 {
		return
	}
	m := &pb.Message{Type: pb.MsgProp.Enum(), From: new(c.id)}
	c.st.compute(func() {
		var frames []byte
		for _, p := range group {
			c.sequence++
			frames = frames[:0]
			for _, r := range p.Records {
				frames = meta.AppendRecord(frames, r)
			}
			c.waiting[c.sequence] = p
			data := change{sequence: c.sequence, base: p.Base, time: p.Time, frames: frames}.encode()
			m.Entries = append(m.Entries, &pb.Entry{Data: data})
		}
	})
	if err := c.rn.Step(m); err != nil {
		for i, p := range group {
			delete(c.waiting, c.sequence-uint64(len(group)-1-i))
			p.Done(fmt.Errorf("%w: %w", meta.ErrDropped, err))
		}
	}
}

// processReady processes everything that Raft has ready.
func (c *core) processReady() error {
	for c.rn.HasReady() {
		rd := c.rn.Ready()
		if err := c.persist(rd); err != nil {
			return err
		}
		// Messages acknowledge what has been written, so they are sent after it.
		if len(rd.Messages) > 0 {
			c.callbacks.send(rd.Messages)
		}
		c.updateLeader(rd.SoftState)
		for _, e := range rd.CommittedEntries {
			if err := c.apply(e); err != nil {
				return err
			}
		}
		if len(rd.CommittedEntries) > 0 {
			c.st.log.SetHighWatermark(c.st.next(c.applied))
		}
		c.rn.Advance(rd)
		c.announceLeadership()
	}
	return nil
}

// persist makes term and vote durable, then a snapshot, then entries.
func (c *core) persist(rd raft.Ready) error {
	if hs := rd.HardState; !raft.IsEmptyHardState(hs) {
		h := c.st.state.hard
		if hs.GetTerm() != h.term || hs.GetVote() != h.vote {
			// Entries of this Ready are not durable yet: a commit index past
			// them must not be.
			commit := min(hs.GetCommit(), c.st.lastIndex())
			if n := len(rd.Entries); n > 0 {
				commit = min(commit, rd.Entries[0].GetIndex()-1)
			}
			if !raft.IsEmptySnap(rd.Snapshot) {
				commit = 0 // it is that of the snapshot, and the log before that may hold uncommitted entries
			}
			save := func() error { return c.st.state.save(hs.GetTerm(), hs.GetVote(), max(commit, h.commit)) }
			if err := c.st.sync(false, save); err != nil {
				return err
			}
		}
	}
	if !raft.IsEmptySnap(rd.Snapshot) {
		if err := c.install(rd.Snapshot); err != nil {
			return err
		}
	}
	return c.st.append(rd.Entries)
}

func (c *core) install(p *pb.Snapshot) error {
	img, err := c.st.install(p)
	if err != nil {
		return err
	}
	old := c.image
	c.image = img
	c.applied = p.GetMetadata().GetIndex()
	c.conf = p.GetMetadata().GetConfState()
	c.bytes = 0
	c.setVoters(c.st.lastSnapshot().voters)
	c.callbacks.members(c.membership())
	c.st.compute(func() { c.callbacks.committed(img, meta.Diff(old, img)) })
	return nil
}

// updateLeader processes a change of the leader. If this node stops leading, its pending
// proposals are answered with ErrUnknown.
func (c *core) updateLeader(s *raft.SoftState) {
	if s == nil {
		return
	}
	c.leader = s.Lead
	was := c.leading
	c.leading = false
	if s.RaftState == raft.StateLeader {
		term := c.rn.BasicStatus().GetTerm()
		if was && term == c.term {
			c.leading = true
			return
		}
	}
	c.resign()
}

// resign ends this node's leadership, if it had one.
func (c *core) resign() {
	c.leading = false
	// A node that has not led since its start announces once it knows the leader: until
	// then it may still become the leader itself.
	if c.announced || (!c.followingAnnounced && c.leader != raft.None && c.leader != c.id) {
		c.announced, c.followingAnnounced = false, true
		c.callbacks.following()
	}
	c.failVoterChange()
	waiting := c.waiting
	c.waiting = map[uint64]*meta.Proposal{}
	for _, p := range waiting {
		p.Done(meta.ErrUnknown)
	}
}

// announceLeadership announces that this node leads once all earlier entries are applied:
// then the last entry is the empty one of its own term.
func (c *core) announceLeadership() {
	st := c.rn.BasicStatus()
	if st.RaftState != raft.StateLeader || (c.leading && c.term == st.GetTerm()) {
		return
	}
	if c.leading {
		c.resign()
	}
	if last := c.st.lastIndex(); c.applied != last || c.st.lastTerm() != st.GetTerm() {
		return
	}
	c.leading = true
	c.term = st.GetTerm()
	c.announced = true
	c.followingAnnounced = false
	c.callbacks.leading(c.term, c.image)
}

func (c *core) apply(e *pb.Entry) (err error) {
	invariant.Holds(e.GetIndex() == c.applied+1, "entry %d applied after %d", e.GetIndex(), c.applied)
	c.applied = e.GetIndex()
	c.bytes += int64(len(e.GetData())) + 100
	switch kindOf(e) {
	case entryVoters:
		return c.applyVoters(e)
	case entryChange:
		c.st.compute(func() { err = c.applyChange(e) })
	}
	return err
}

func (c *core) applyVoters(e *pb.Entry) error {
	v2, err := changeVoters(c.voters, e)
	if err != nil {
		return &DamageError{c.st.dir, 0, fmt.Sprintf("change of voters at index %d: %v", e.GetIndex(), err)}
	}
	c.conf = c.rn.ApplyConfChange(v2)
	c.callbacks.members(c.membership())
	// So that a restart does not return to former voters: a quorum that was reduced to one
	// voter must not wait for the other.
	if h := c.st.state.hard; h.commit < e.GetIndex() && h.term >= e.GetTerm() {
		if err := c.st.state.save(h.term, h.vote, e.GetIndex()); err != nil {
			return err
		}
	}
	if c.leading && e.GetTerm() == c.term {
		for _, ch := range v2.GetChanges() {
			c.voterChangeApplied(ch)
		}
	}
	return nil
}

// changeVoters applies the change in an entry to a set of voters.
func changeVoters(voters map[uint64]Voter, e *pb.Entry) (*pb.ConfChangeV2, error) {
	v1, v2 := &pb.ConfChange{}, &pb.ConfChangeV2{}
	if e.GetType() == pb.EntryConfChange {
		if err := proto.Unmarshal(e.GetData(), v1); err != nil {
			return nil, err
		}
		v2 = v1.AsV2()
	} else if err := proto.Unmarshal(e.GetData(), v2); err != nil {
		return nil, err
	}
	for _, ch := range v2.GetChanges() {
		if ch.GetType() == pb.ConfChangeRemoveNode {
			delete(voters, ch.GetNodeId())
			continue
		}
		r := fields.Reader{B: v2.GetContext()}
		v := readVoter(&r)
		if !r.Whole() || v.RaftID() != ch.GetNodeId() {
			return nil, fmt.Errorf("it does not say who %x is", ch.GetNodeId())
		}
		voters[v.RaftID()] = v
	}
	return v2, nil
}

func (c *core) applyChange(e *pb.Entry) error {
	ch, _, err := readChange(e.GetData())
	var records []meta.Record
	if err == nil {
		records, err = ch.records()
	}
	if err != nil {
		return &DamageError{c.st.dir, 0, fmt.Sprintf("entry at index %d: %v", e.GetIndex(), err)}
	}
	var p *meta.Proposal
	if c.leading && e.GetTerm() == c.term {
		p = c.waiting[ch.sequence]
		delete(c.waiting, ch.sequence)
	}
	answer := func(err error) {
		if p != nil {
			p.Done(err)
		}
	}
	if ch.base != c.image.Version() {
		// Decided on an Image that was never committed, or is not the latest.
		answer(meta.ErrDropped)
		return nil
	}
	next, delta, err := c.image.With(records)
	if err != nil {
		return &DamageError{c.st.dir, 0, fmt.Sprintf("entry at index %d cannot be folded in: %v", e.GetIndex(), err)}
	}
	c.image = next
	c.callbacks.committed(next, delta)
	answer(nil)
	return nil
}

// snapshotAt describes the snapshot that could be taken now.
func (c *core) snapshotAt() snapshotMeta {
	term, err := c.st.Term(c.applied)
	invariant.Holds(err == nil, "term of applied index %d: %v", c.applied, err)
	return snapshotMeta{
		index:   c.applied,
		term:    term,
		next:    c.st.next(c.applied),
		version: c.image.Version(),
		conf:    proto.Clone(c.conf).(*pb.ConfState),
		voters:  c.members(),
	}
}

// raftLogger drops the log lines of Raft's library; Node logs what operators need.
type raftLogger struct{}

func (raftLogger) Debug(...any)            {}
func (raftLogger) Debugf(string, ...any)   {}
func (raftLogger) Error(...any)            {}
func (raftLogger) Errorf(string, ...any)   {}
func (raftLogger) Info(...any)             {}
func (raftLogger) Infof(string, ...any)    {}
func (raftLogger) Warning(...any)          {}
func (raftLogger) Warningf(string, ...any) {}
func (raftLogger) Fatal(v ...any)          { panic(raftPanic(fmt.Sprint(v...))) }
func (raftLogger) Fatalf(f string, v ...any) {
	panic(raftPanic(fmt.Sprintf(f, v...)))
}
func (raftLogger) Panic(v ...any) { panic(raftPanic(fmt.Sprint(v...))) }
func (raftLogger) Panicf(f string, v ...any) {
	panic(raftPanic(fmt.Sprintf(f, v...)))
}
