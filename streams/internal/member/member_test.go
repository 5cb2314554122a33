// SPDX-License-Identifier: Apache-2.0

package member

import (
	"errors"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/streams/internal/plan"
)

func TestLedgerOwnsATaskUntilItsWorkerHasClosedIt(t *testing.T) {
	l, id := NewLedger(1), Task{}
	l.Assign(Tasks{id: Active})
	taken := l.Take(0)
	l.Assign(Tasks{id: Standby}) // while the worker opens the task
	l.Settle(0, taken)
	taken = l.Take(0)
	if l.Owned()[id] != Active {
		t.Fatal("the task was given up while it ran")
	}
	l.Settle(0, taken)
	if l.Owned()[id] != Standby {
		t.Fatalf("got %v", l.Owned())
	}
}

func TestLostAssignmentEndsTheMembership(t *testing.T) {
	m := Streams{Plan: &plan.Plan{}, View: View{Epoch: 1}}
	m.Request(nil, nil)
	if err := m.Receive(&kmsg.StreamsGroupHeartbeatResponse{MemberEpoch: 2}); err != nil {
		t.Fatal(err)
	}
	m.Request(nil, nil)
	m.Request(nil, nil)
	if err := m.Receive(&kmsg.StreamsGroupHeartbeatResponse{MemberEpoch: 3}); !errors.Is(err, kerr.FencedMemberEpoch) {
		t.Fatalf("got %v", err)
	}
}

func TestAssignBalancesInTwoRoundsWithoutSecondOwners(t *testing.T) {
	const tasks = 13
	p := &plan.Plan{Subtopologies: []*plan.Subtopology{{Sources: []*plan.Topic{{Name: "in"}}, Stores: []*plan.Store{{}}}}}
	random := rand.New(rand.NewPCG(1, 2))
	var members []Subscription
	for range 300 {
		if i := random.IntN(30); i < len(members) && len(members) > 1 {
			members = slices.Delete(members, i, i+1)
		} else {
			members = append(members, Subscription{})
		}
		var roles map[Role]int
		var load []int
		for range 2 {
			before := balance{members: slices.Clone(members)}
			roles, load = map[Role]int{}, make([]int, len(members))
			for i, a := range Assign(p, map[string]int32{"in": tasks}, members, 1) {
				members[i].Owned = a.Tasks
				for id, role := range a.Tasks {
					roles[role]++
					if role != Active {
						continue
					}
					load[i]++
					if before.owner(id) >= 0 && before.owner(id) != i {
						t.Fatalf("task %v has two owners", id)
					}
				}
			}
		}
		if roles[Active] != tasks || roles[Standby] != tasks*min(1, len(members)-1) || slices.Max(load)-slices.Min(load) > 1 {
			t.Fatalf("roles %v, load %v", roles, load)
		}
	}
}
