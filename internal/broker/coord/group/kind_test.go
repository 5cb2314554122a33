// SPDX-License-Identifier: Apache-2.0

package group

import (
	"errors"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/broker/coord"
	"gregor/internal/broker/coord/group/classic"
)

// epochs is a second kind of group, with what the newer protocols have: records
// of two types, the members' with their epochs. Unlike a classic group each view
// has its own state.
//
//	3 group          | epoch u8
//	5 group "/" name | epoch u8
type epochs struct {
	id      string
	epoch   int32
	members map[string]int32
}

func (g *epochs) Type() string { return "epochs" }
func (g *epochs) StateName() string {
	return map[bool]string{true: "Stable", false: "Empty"}[g.HasMembers()]
}
func (g *epochs) ProtocolType() string                              { return "consumer" }
func (g *epochs) Generation() int32                                 { return g.epoch }
func (g *epochs) HasMembers() bool                                  { return len(g.members) > 0 }
func (g *epochs) Size() int                                         { return len(g.members) }
func (g *epochs) Loaded(time.Time) coord.Result                     { return coord.Result{} }
func (g *epochs) Next() time.Time                                   { return time.Time{} }
func (g *epochs) Tick(time.Time) coord.Result                       { return coord.Result{} }
func (g *epochs) CheckTxnCommit(*kmsg.TxnOffsetCommitRequest) error { return nil }
func (g *epochs) CheckOffsetDelete() error                          { return nil }
func (g *epochs) Subscribes(string) bool                            { return g.HasMembers() }
func (g *epochs) Retention() (int64, bool)                          { return -1, true }
func (g *epochs) CheckCommit(_ time.Time, r *kmsg.OffsetCommitRequest) error {
	if r.Generation >= 0 && g.members[r.MemberID] != r.Generation {
		return kerr.StaleMemberEpoch
	}
	return nil
}

func (g *epochs) CheckDelete() error {
	if g.HasMembers() {
		return kerr.NonEmptyGroup
	}
	return nil
}

func (g *epochs) Tombstones() []coord.Record {
	var rs []coord.Record
	for _, m := range slices.Sorted(maps.Keys(g.members)) {
		rs = append(rs, epochRecord(5, g.id, m, -1))
	}
	return append(rs, epochRecord(3, g.id, "", -1))
}

// epochRecord makes a record; epoch -1 is a tombstone.
func epochRecord(kind byte, group, member string, epoch int32) coord.Record {
	r := coord.Record{Key: append([]byte{0, kind, group[0]}, member...)}
	if epoch >= 0 {
		r.Value = []byte{byte(epoch)}
	}
	return r
}

func readEpochs(r coord.Record) (string, groupChange, error) {
	id, member, isMember := string(r.Key[2:3]), string(r.Key[3:]), r.Key[1] == 5
	return id, func(old Group, _ View) Group {
		g, ok := old.(*epochs)
		switch {
		case !ok && r.Value == nil:
			return old
		case !ok:
			g = &epochs{id: id, members: map[string]int32{}}
		}
		switch {
		case isMember && r.Value == nil:
			delete(g.members, member)
		case isMember:
			g.members[member] = int32(r.Value[0])
		case r.Value == nil:
			return nil
		default:
			g.epoch = int32(r.Value[0])
		}
		return g
	}, nil
}

func newKindsRig(t *testing.T) *rig {
	r := newRig(t)
	r.s.kinds[3], r.s.kinds[5] = readEpochs, readEpochs
	return r
}

func (r *rig) write(records ...coord.Record) {
	r.call(func(coord.Ticket) coord.Result { return coord.Result{Records: records} })
}

func listed(s *Shard) string {
	all := ""
	for _, g := range s.List(nil, nil) {
		all += g.Group + " " + g.GroupType + " " + g.GroupState + "\n"
	}
	return all
}

// A group of several records has its state in both views, and its members commit
// by their epochs.
func TestGroupOfAnotherKind(t *testing.T) {
	t.Parallel()
	r := newKindsRig(t)
	r.hold = true
	r.write(epochRecord(5, "e", "m", 4), epochRecord(3, "e", "", 4))
	if got := listed(r.s); got != "" {
		t.Errorf("listed before the commit: %s", got)
	}
	if err := r.commitOffset("e", "m", 3, "t", 0, 1); !errors.Is(err, kerr.StaleMemberEpoch) {
		t.Errorf("commit of an old epoch: %v", err)
	}
	r.hold = false
	if err := r.commitOffset("e", "m", 4, "t", 0, 1); err != nil {
		t.Error(err)
	}
	if got := listed(r.s); got != "e epochs Stable\n" {
		t.Errorf("listed: %s", got)
	}
	if got := r.s.List(nil, []string{"classic"}); len(got) != 0 {
		t.Errorf("listed as classic: %v", got)
	}
	if _, ok := r.s.Describe("e"); ok {
		t.Error("DescribeGroups, which is for classic groups, finds it")
	}
	r.wantCode(r.joined(r.join("e", "")).ErrorCode, kerr.InconsistentGroupProtocol)
	if err := r.heartbeat("e", "m", 4); !errors.Is(err, kerr.UnknownMemberID) {
		t.Errorf("classic heartbeat: %v", err)
	}
	r.write(coord.Record{Key: classic.Key("e")})
	if got := listed(r.s); got != "e epochs Stable\n" {
		t.Errorf("after a tombstone of another kind: %s", got)
	}
}

// An empty group becomes a classic one when a client joins, and keeps its offsets.
// If that is not written, it is what it was.
func TestGroupChangesItsKind(t *testing.T) {
	t.Parallel()
	r := newKindsRig(t)
	r.write(epochRecord(5, "e", "m", 4), epochRecord(3, "e", "", 4))
	if err := r.commitOffset("e", "m", 4, "t", 0, 7); err != nil {
		t.Fatal(err)
	}
	r.write(epochRecord(5, "e", "m", -1))
	r.fail = kerr.NotEnoughReplicas
	r.join("e", "", version(3))
	if got := listed(r.s); got != "e epochs Empty\n" || r.s.group("e").Type() != "epochs" {
		t.Errorf("after a join that could not be written: %s", got)
	}
	r.fail = nil
	r.stable("e", 2)
	replayed := New(&r.cfg)
	replayed.kinds = r.s.kinds
	for i := range r.log {
		if err := r.feed(replayed, i); err != nil {
			t.Fatal(err)
		}
	}
	replayed.Committed(int64(len(r.log)))
	for name, s := range map[string]*Shard{"live": r.s, "replayed": replayed} {
		o := s.Fetch(Committed, "e", "t", [16]byte{}, 0)
		if got := listed(s); got != "e classic Stable\n" || o == nil || o.Offset != 7 {
			t.Errorf("%s: %s offset %v", name, got, o)
		}
	}
}
