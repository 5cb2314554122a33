// SPDX-License-Identifier: Apache-2.0

package quorum

import (
	"errors"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"

	"gregor/internal/broker/meta"
	"gregor/internal/protocol/batch"
)

var errBadSector = errors.New("bad sector")

// forget drops the entries that a node keeps in memory, as a long log would.
func (m *member) forget(t *testing.T) {
	t.Helper()
	done := make(chan struct{})
	if err := m.node.do(func() {
		m.node.core.st.recent, m.node.core.st.recentBytes = nil, 0
		close(done)
	}); err != nil {
		t.Fatal(err)
	}
	<-done
}

func (m *member) breakReads(below int64) {
	m.log.mu.Lock()
	defer m.log.mu.Unlock()
	m.log.unreadable = func(from, _ int64) error {
		if from < below {
			return errBadSector
		}
		return nil
	}
}

// closeBut closes the others, after the messages under way.
func (tr *trio) closeBut(stopped *member) {
	tr.t.Helper()
	for _, m := range tr.members {
		if m != stopped {
			if err := m.close(); err != nil {
				tr.t.Error(err)
			}
		}
	}
	time.Sleep(time.Second)
}

// TestUnreadableEntriesBecomeSnapshot: a voter comes back far behind, and the
// leader's disk does not give the entries that it needs. It gets a snapshot, and
// nobody stops.
func TestUnreadableEntriesBecomeSnapshot(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		tr := newTrio(t)
		lead, away := tr.leaveBehind(t, 30, 100)
		lead.forget(t)
		lead.breakReads(lead.log.End())
		tr.start(away)
		if err := lead.set(t.Context(), "last"); err != nil {
			t.Fatal(err)
		}
		tr.everywhere("last")
		if away.node.Image().Feature("f29") != 1 || away.log.Start() == 0 {
			t.Error("the voter did not get a snapshot")
		}
		tr.close()
	})
}

// TestUnreadableEntriesForObserver: the same for a node that fetches.
func TestUnreadableEntriesForObserver(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		r := newRig()
		if err := r.open(); err != nil {
			t.Fatal(err)
		}
		if err := r.set(t.Context(), "one"); err != nil {
			t.Fatal(err)
		}
		r.log.mu.Lock()
		flipped := r.log.batches[1]
		flipped[len(flipped)-1] ^= 1
		r.log.mu.Unlock()
		q := FetchRequest{Node: 5, MaxBytes: 1 << 20}
		a := r.node.ServeFetch(t.Context(), q)
		if v, rest, err := batch.Next(a.Bytes); a.Code != FetchedEntries || err != nil || len(rest) > 0 {
			t.Fatalf("before the damage: %+v, %v", a, err)
		} else {
			q.Index, q.Term, q.At = 1, uint64(v.LeaderEpoch()), v.NextOffset()
		}
		a = r.node.ServeFetch(t.Context(), q)
		if a.Code != FetchedNothing || a.Index <= q.Index {
			t.Fatalf("at the damage: %+v", a)
		}
		for range 2 { // seconds, after which the node looks for a due snapshot
			if err := r.set(t.Context(), "two"); err != nil {
				t.Fatal(err)
			}
			time.Sleep(time.Second)
		}
		a = r.node.ServeFetch(t.Context(), q)
		if a.Code != FetchNeedsSnapshot || a.Index < 2 {
			t.Errorf("later: %+v", a)
		}
		// Then the snapshot goes bad in its turn.
		names := snapshotFiles(t, r.fs)
		flip(t, r.fs, filepath.Join(simDir, names[len(names)-1]), 200)
		time.Sleep(checkedFor)
		a = r.node.ServeFetch(t.Context(), q)
		if a.Code != FetchedNothing || a.Index <= q.Index {
			t.Errorf("with a damaged snapshot: %+v", a)
		}
		time.Sleep(time.Second)
		a = r.node.ServeFetch(t.Context(), q)
		if a.Code != FetchNeedsSnapshot {
			t.Errorf("with another: %+v", a)
		}
		if err := r.close(); err != nil {
			t.Error(err)
		}
	})
}

// TestUnreadableEntryStopsCleanly: an entry that is still to be applied does not
// read. There is no substitute, so the node stops, says why, and answers.
func TestUnreadableEntryStopsCleanly(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		tr := newTrio(t)
		lead, _ := tr.leader()
		if err := lead.set(t.Context(), "one"); err != nil {
			t.Fatal(err)
		}
		tr.everywhere("one")
		var told error
		bad := tr.members[0]
		if bad == lead {
			bad = tr.members[1]
		}
		if err := bad.close(); err != nil {
			t.Fatal(err)
		}
		bad.cfg.Events.Failed = func(err error) { told = err }
		// Its log opens, and nothing of it is known to be committed yet.
		reads := 0
		bad.log.mu.Lock()
		bad.log.unreadable = func(int64, int64) error {
			reads++
			if reads > 1 {
				return errBadSector
			}
			return nil
		}
		bad.log.mu.Unlock()
		tr.net.mu.Lock() // until the entries in memory are gone
		if err := bad.open(); err != nil {
			t.Fatal(err)
		}
		bad.forget(t)
		tr.net.nodes[bad.node.core.id] = bad.node
		tr.net.mu.Unlock()
		<-bad.node.done
		if err := bad.close(); !errors.Is(err, errBadSector) || !errors.Is(told, errBadSector) {
			t.Errorf("it stopped with %v, told %v", err, told)
		}
		if err := lead.set(t.Context(), "two"); err != nil {
			t.Errorf("the others do not go on: %v", err)
		}
		tr.closeBut(bad)
	})
}

// TestImpossibleMessages: what no voter in order sends is refused, and the
// cluster goes on.
func TestImpossibleMessages(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		tr := newTrio(t)
		lead, _ := tr.leader()
		if err := lead.set(t.Context(), "one"); err != nil {
			t.Fatal(err)
		}
		tr.everywhere("one")
		to := tr.members[0]
		if to == lead {
			to = tr.members[1]
		}
		id, from := to.node.core.id, lead.node.core.id
		at, term := to.node.Position(), lead.node.Status().Term
		entry := func(index, term uint64, data string) *pb.Entry {
			return &pb.Entry{Index: new(index), Term: new(term), Type: pb.EntryNormal.Enum(), Data: []byte(data)}
		}
		app := func(entries ...*pb.Entry) *pb.Message {
			return &pb.Message{
				Type:    pb.MsgApp.Enum(),
				From:    new(from),
				Term:    new(term),
				Index:   new(at.Index),
				LogTerm: new(at.Term),
				Entries: entries,
				Commit:  new(at.Index),
			}
		}
		snap := &pb.Message{Type: pb.MsgSnap.Enum(), From: new(from), Term: new(term), Snapshot: &pb.Snapshot{Data: []byte("x"),
			Metadata: &pb.SnapshotMetadata{Index: new(at.Index + 5), Term: new(term), ConfState: &pb.ConfState{Voters: []uint64{id, id}}}}}
		for name, m := range map[string]*pb.Message{
			"no term":             {Type: pb.MsgPreVote.Enum(), From: new(from)},
			"a term out of range": {Type: pb.MsgVote.Enum(), From: new(from), Term: new(uint64(1) << 40)},
			"from itself":         {Type: pb.MsgHeartbeat.Enum(), From: new(id), Term: new(term)},
			"from nobody":         {Type: pb.MsgHeartbeat.Enum(), Term: new(term)},
			"a gap":               app(entry(at.Index+3, term, "")),
			"a later term":        app(entry(at.Index+1, term+1, "")),
			"an earlier term":     app(entry(at.Index+1, term, ""), entry(at.Index+2, term-1, "")),
			"no change":           app(entry(at.Index+1, term, "\x07")),
			"half a record":       app(entry(at.Index+1, term, string(change{frames: []byte{1, 0, 99}}.encode()))),
			"no snapshot":         snap,
		} {
			m.To = new(id)
			if err := to.node.Step(m); !errors.Is(err, errInvalidMessage) {
				t.Errorf("%s: %v", name, err)
			}
		}
		// An acknowledgement of what was never sent commits nothing.
		ack := &pb.Message{Type: pb.MsgAppResp.Enum(), From: new(id), To: new(from), Term: new(term), Index: new(at.Index + 1000)}
		if err := lead.node.Step(ack); err != nil {
			t.Error(err)
		}
		if err := lead.set(t.Context(), "two"); err != nil {
			t.Fatal(err)
		}
		tr.everywhere("two")
		tr.close()
	})
}

// TestLogWentBack: a voter's log is replaced by an older copy. The leader knows
// what the voter had; the voter must stop, and not be counted on for what it lost.
func TestLogWentBack(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		tr := newTrio(t)
		lead, _ := tr.leader()
		if err := lead.set(t.Context(), "one"); err != nil {
			t.Fatal(err)
		}
		tr.everywhere("one")
		bad := tr.members[0]
		if bad == lead {
			bad = tr.members[1]
		}
		if err := bad.close(); err != nil {
			t.Fatal(err)
		}
		if err := bad.log.TruncateTo(bad.log.batches[len(bad.log.batches)-1].BaseOffset()); err != nil {
			t.Fatal(err)
		}
		tr.start(bad)
		<-bad.node.done
		var lost *LostEntriesError
		err := bad.close()
		if !errors.As(err, &lost) || lost.Leader != lead.node.core.id || !strings.Contains(err.Error(), "the log lost its end") {
			t.Errorf("it stopped with %v", err)
		}
		var damage *LostLogError // though the log that is left is intact
		if err := bad.open(); !errors.As(err, &damage) {
			t.Errorf("the next start: %v", err)
		}
		tr.closeBut(bad)
	})
}

// TestImpossibleConfiguration: a snapshot with voters that Raft cannot take is
// refused as damaged.
func TestImpossibleConfiguration(t *testing.T) {
	t.Parallel()
	cases := []*pb.ConfState{{}, {Voters: []uint64{0}}, {Voters: []uint64{4, 4}}, {Voters: []uint64{4}, Learners: []uint64{4}}}
	for _, conf := range cases {
		var raw []byte
		m := snapshotMeta{index: 5, term: 2, next: 17, conf: conf}
		if err := encodeSnapshot(m, meta.Empty(), func(b []byte) error { raw = append(raw, b...); return nil }); err != nil {
			t.Fatal(err)
		}
		if _, _, err := decodeSnapshot("x", raw); err == nil {
			t.Errorf("%v is taken", conf)
		}
	}
}
