// SPDX-License-Identifier: Apache-2.0

package quorum

import (
	"errors"
	"fmt"
	"math"
	"slices"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"gregor/internal/broker/meta"
)

// Messages of other voters are checked before Raft's library gets them: it panics on
// invalid ones, and so does this node's log.

var errInvalidMessage = errors.New("quorum: impossible message")

func invalid(m *pb.Message, format string, args ...any) error {
	return fmt.Errorf("%w %s from %x: %s", errInvalidMessage, m.GetType(), m.GetFrom(), fmt.Sprintf(format, args...))
}

// checkMessage makes the checks that do not need this node's state.
func checkMessage(m *pb.Message, own uint64) error {
	if from := m.GetFrom(); from == raft.None || from == own || raft.IsLocalMsgTarget(from) {
		return invalid(m, "no other voter has that id")
	}
	if t := m.GetTerm(); t == 0 || t > math.MaxInt32 { // a term is also a leader epoch
		return invalid(m, "term %d", t)
	}
	switch m.GetType() {
	case pb.MsgApp:
		return checkEntries(m)
	case pb.MsgSnap:
		return checkSnapshot(m)
	}
	return nil
}

// checkEntries checks that entries continue the log without gaps, and can be written to it.
func checkEntries(m *pb.Message) error {
	index, term := m.GetIndex(), m.GetLogTerm()
	if index > math.MaxInt64 || term > m.GetTerm() {
		return invalid(m, "it follows index %d of term %d", index, term)
	}
	for _, e := range m.GetEntries() {
		if e.GetIndex() != index+1 || e.GetTerm() < term || e.GetTerm() > m.GetTerm() {
			return invalid(m, "entry %d of term %d after entry %d of term %d", e.GetIndex(), e.GetTerm(), index, term)
		}
		index, term = e.GetIndex(), e.GetTerm()
		if err := checkEntryData(e); err != nil {
			return invalid(m, "entry %d: %v", index, err)
		}
	}
	return nil
}

func checkEntryData(e *pb.Entry) error {
	switch e.GetType() {
	case pb.EntryNormal:
		if len(e.GetData()) == 0 {
			return nil
		}
		ch, _, err := readChange(e.GetData())
		for rest := ch.frames; err == nil && len(rest) > 0; {
			_, rest, err = meta.NextFrame(rest)
		}
		return err
	case pb.EntryConfChange:
		return proto.Unmarshal(e.GetData(), &pb.ConfChange{})
	case pb.EntryConfChangeV2:
		return proto.Unmarshal(e.GetData(), &pb.ConfChangeV2{})
	}
	return fmt.Errorf("type %d", e.GetType())
}

// checkSnapshot checks that a snapshot can be installed. One with unknown records passes,
// because the node must stop with that error when it installs it.
func checkSnapshot(m *pb.Message) error {
	s := m.GetSnapshot()
	head, _, err := decodeSnapshot("snapshot from the leader", s.GetData())
	if errors.Is(err, meta.ErrUnknownRecord) {
		return nil
	}
	at := s.GetMetadata()
	switch {
	case err != nil:
		return invalid(m, "%v", err)
	case head.index != at.GetIndex() || head.term != at.GetTerm() || head.term > m.GetTerm():
		return invalid(m, "the snapshot of index %d, term %d, as that of index %d, term %d", head.index, head.term, at.GetIndex(), at.GetTerm())
	case !proto.Equal(head.conf, at.GetConfState()):
		return invalid(m, "the voters are not those in the snapshot")
	}
	return nil
}

// checkConf returns an error for a configuration that would make Raft's library panic.
// Because voters change one at a time, it has neither learners nor outgoing voters.
func checkConf(conf *pb.ConfState) error {
	ids := slices.Clone(conf.GetVoters())
	slices.Sort(ids)
	if len(ids) == 0 || ids[0] == raft.None || len(slices.Compact(slices.Clone(ids))) != len(ids) ||
		len(conf.GetVotersOutgoing())+len(conf.GetLearners())+len(conf.GetLearnersNext()) > 0 {
		return fmt.Errorf("impossible voters %v", conf)
	}
	return nil
}

// LostEntriesError says that this node's log lacks entries that it had acknowledged, for
// example because an old copy of the disk was restored.
type LostEntriesError struct {
	Last, Had uint64 // the last index of the log, and one that it held
	Leader    uint64
}

func (e *LostEntriesError) Error() string {
	return fmt.Sprintf("the metadata log ends at index %d, but this controller had acknowledged index %d: the log lost its end (was an older copy of the directory put in its place?); the next start fetches it again", e.Last, e.Had)
}

// step passes a message to Raft. A voter acknowledges entries only after they are on its
// disk. So if a leader's message has a commit index above the end of the log, this node has
// lost entries. An acknowledgement above the end of a leader's log is invalid.
func (c *core) step(m *pb.Message) {
	last := c.st.lastIndex()
	if now := c.rn.BasicStatus(); m.GetTerm() >= now.GetTerm() {
		switch t := m.GetType(); {
		case t == pb.MsgHeartbeat && m.GetCommit() > last:
			c.stopReason = &LostEntriesError{Last: last, Had: m.GetCommit(), Leader: m.GetFrom()}
			return
		case t == pb.MsgAppResp && !m.GetReject() && m.GetIndex() > last:
			return
		}
	}
	_ = c.rn.Step(m) // an error means that Raft ignores the message
}
