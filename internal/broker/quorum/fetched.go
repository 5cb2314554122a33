// SPDX-License-Identifier: Apache-2.0

package quorum

import (
	"errors"
	"fmt"
	"time"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"

	"gregor/internal/protocol/batch"
)

// On a node that does not vote, fetched entries are passed to Raft like a leader's message,
// so that all entries reach the log in the same way. This is valid because fetched entries
// are committed: every leader of their term or a later one has them and could have sent the
// message.

// Position is the last entry that this node knows to be committed. Later entries, which a
// former voter may have, can still be replaced.
type Position struct {
	Index, Term uint64
	Next        int64 // the offset after it
}

func (n *Node) publishPosition() {
	st := n.core.st
	index := max(n.core.applied, st.compacted.index)
	term, _ := st.Term(index) // not compacted, so it is known
	p := Position{index, term, st.next(index)}
	if old := n.position.Load(); old == nil || *old != p {
		n.position.Store(&p)
	}
}

// Position is that after the last step of the loop.
func (n *Node) Position() Position { return *n.position.Load() }

// Follows tells whether this node has to fetch the log: it does not vote, or it has known no
// leader for two election timeouts (it may have been removed from the voters meanwhile).
func (n *Node) Follows() bool {
	if !n.Membership().Self {
		return true
	}
	since := n.leaderless.Load()
	election := n.cfg.Tick * time.Duration(n.cfg.ElectionTicks)
	return since != 0 && time.Since(n.createdAt)-time.Duration(since) > 2*election
}

// AppendFetched appends the batches of a response. It returns when they are in the log, or
// Raft has ignored them, which Position shows. It returns an error if they do not continue
// the log.
func (n *Node) AppendFetched(a FetchResponse) error {
	if a.Leader != nil && a.Leader.ID != n.cfg.NodeID { // an earlier process of this node no longer leads
		n.reportedLeader.Store(a.Leader)
	}
	entries, err := decodeFetched(a.Bytes, n.Position())
	if err != nil {
		return err
	}
	return n.awaitApplied(func() error { return n.core.appendFetched(a, entries) })
}

// decodeFetched decodes batches, and checks that they follow a position.
func decodeFetched(b []byte, p Position) (entries []*pb.Entry, err error) {
	for len(b) > 0 {
		v, rest, err := batch.Next(b)
		if err != nil {
			return nil, fmt.Errorf("fetched entries: %w", err)
		}
		e, err := decodeEntry(v)
		if err != nil {
			return nil, fmt.Errorf("fetched entry at offset %d: %w", v.BaseOffset(), err)
		}
		if e.GetIndex() != p.Index+1 || v.BaseOffset() != p.Next || e.GetTerm() < p.Term {
			return nil, fmt.Errorf("fetched entry %d at offset %d of term %d does not follow entry %d, which ends at %d and is of term %d",
				e.GetIndex(), v.BaseOffset(), e.GetTerm(), p.Index, p.Next, p.Term)
		}
		p = Position{e.GetIndex(), e.GetTerm(), v.NextOffset()}
		entries = append(entries, e)
		b = rest
	}
	return entries, nil
}

// InstallFetched installs a fetched snapshot.
func (n *Node) InstallFetched(a FetchResponse, data []byte) error {
	return n.awaitApplied(func() error { return n.core.installFetched(a.Term, data) })
}

// awaitApplied runs f on the loop and waits until the resulting step is done.
func (n *Node) awaitApplied(f func() error) error {
	got := make(chan error, 1)
	err := n.do(func() {
		err := f()
		n.afterStep = append(n.afterStep, func() { got <- err })
	})
	if err != nil {
		return err
	}
	select {
	case err := <-got:
		return err
	case <-n.done:
		return ErrStopped
	}
}

// unknownLeader is the sender of fetched entries if the leader is not known. It is any other id than this node's.
func (c *core) unknownLeader() uint64 { return c.id ^ 1 }

// appendFetched passes entries to Raft as a leader's message. The source may be in an earlier
// term than this node, if that has campaigned without success. The message then has this
// node's term, because leaders of later terms have all committed entries.
func (c *core) appendFetched(a FetchResponse, entries []*pb.Entry) error {
	from := c.unknownLeader()
	if a.Leader != nil && a.Leader.RaftID() != c.id {
		from = a.Leader.RaftID()
	}
	if len(entries) > 0 {
		before := entries[0].GetIndex() - 1
		term, err := c.st.Term(before)
		if err != nil {
			return err
		}
		newest := entries[len(entries)-1]
		_ = c.rn.Step(&pb.Message{ // if Raft ignores it, the position stays as it is
			Type: pb.MsgApp.Enum(), From: new(from), To: new(c.id), Term: new(max(a.Term, newest.GetTerm(), c.rn.BasicStatus().GetTerm())),
			Index: new(before), LogTerm: new(term), Entries: entries, Commit: new(newest.GetIndex()),
		})
	}
	if !c.leading && !c.followingAnnounced {
		c.announced, c.followingAnnounced = false, true
		c.callbacks.following()
	}
	return nil
}

// installFetched installs a fetched snapshot. Raft ignores a snapshot whose configuration
// lacks this node, so the snapshot replaces the storage directly, and the RawNode is created
// again.
func (c *core) installFetched(term uint64, data []byte) error {
	m, _, err := decodeSnapshot("fetched snapshot", data)
	if err != nil {
		return err
	}
	if m.index <= c.applied {
		return nil // the entries have arrived meanwhile
	}
	if t, err := c.st.Term(m.index); err == nil && t == m.term {
		// The log has all its entries, but does not know that they are committed.
		_ = c.rn.Step(&pb.Message{
			Type:    pb.MsgApp.Enum(),
			From:    new(c.unknownLeader()),
			To:      new(c.id),
			Term:    new(max(term, c.rn.BasicStatus().GetTerm())),
			Index:   new(m.index),
			LogTerm: new(m.term),
			Commit:  new(m.index),
		})
		return nil
	}
	p := &pb.Snapshot{Data: data, Metadata: &pb.SnapshotMetadata{ConfState: m.conf, Index: new(m.index), Term: new(m.term)}}
	h := c.st.state.hard
	if c.rn.BasicStatus().RaftState == raft.StateLeader {
		return errors.New("a snapshot is not for a leader")
	}
	if t := max(term, m.term); t > h.term {
		if err := c.st.state.save(t, 0, h.commit); err != nil {
			return err
		}
	}
	if err := c.install(p); err != nil {
		return err
	}
	return c.startRaft()
}
