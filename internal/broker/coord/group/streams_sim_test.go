// SPDX-License-Identifier: Apache-2.0

package group

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"reflect"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/testing/seeds"
)

// TestStreamsSimulation lets threads join, leave, restart, pause and lose responses, while topics grow,
// writes fail and the coordinator changes. No task is active twice or twice in a process, the log gives
// the same group, and at rest the tasks are complete and balanced.
func TestStreamsSimulation(t *testing.T) {
	t.Parallel()
	for seed := range seeds.All(t, 15, 50) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			random := rand.New(rand.NewPCG(seed, 1071))
			s := streamsSim{random: random, partitions: 1 + random.IntN(12)}
			threads := 2 + random.IntN(8)
			if seed%100 == 99 {
				threads, s.partitions = 200, 150
			}
			s.streamsRig = newStreamsRig(t, s.partitions)
			s.set.Warmups, s.set.Assignment, s.set.InitialDelay = random.IntN(3)*(1+threads/10), time.Second, 3*time.Second
			for i := range threads {
				th := s.thread(fmt.Sprint("m", i), fmt.Sprint("p", random.IntN(threads)))
				if i%3 == 0 {
					th.always = func(q *streamsBeat) { q.InstanceID = new(fmt.Sprint("i", i)) }
				}
				s.threads = append(s.threads, th)
			}
			for range 500 {
				s.disturb()
				s.checkOwners()
			}
			s.rest()
			s.checkReplay()
		})
	}
}

type streamsSim struct {
	*streamsRig
	random     *rand.Rand
	threads    []*streamThread
	partitions int
}

func (s *streamsSim) beat(th *streamThread) {
	switch err := th.beat(); {
	case errors.Is(err, kerr.FencedMemberEpoch), errors.Is(err, kerr.UnknownMemberID):
		th.abandon()
	case err != nil && !errors.Is(err, kerr.NotEnoughReplicas) && !errors.Is(err, kerr.UnreleasedInstanceID):
		s.t.Fatal(err)
	}
}

func (s *streamsSim) disturb() {
	th := s.threads[s.random.IntN(len(s.threads))]
	switch n := s.random.IntN(100); {
	case n < 35:
		th.follow()
		s.beat(th)
	case n < 55:
		s.beat(th)
	case n < 65:
		th.follow()
		th.restored = s.random.Int64N(3) * 500
	case n < 72:
		th.deaf = true
		s.beat(th)
		th.deaf = false
	case n < 77:
		s.fail = kerr.NotEnoughReplicas
		s.beat(th)
		s.pass(time.Second)
		s.fail = nil
	case n < 81: // it restarts, with or without leaving
		if epoch := -s.random.Int32N(3); epoch < 0 {
			_ = th.leave(epoch) // refused if it is no member, or not static
		}
		th.abandon()
		th.id, th.process = th.id+"'", fmt.Sprint("p", s.random.IntN(len(s.threads)))
	case n < 83:
		s.hold = true
		s.beat(th)
		s.checkReplay()
		s.hold = false
		s.failOver(n%2 == 0)
	case n < 84:
		s.partitions++
		s.resize(s.partitions)
	case n < 86:
		s.set.Standbys = s.random.IntN(3)
	default:
		s.pass(time.Duration(s.random.IntN(6000)) * time.Millisecond)
	}
}

// checkOwners checks what the clients run, and what the coordinator has assigned. A client that was
// removed does not count, because its commits are refused.
func (s *streamsSim) checkOwners() {
	seen := map[[3]string]bool{}
	claim := func(view, process string, a *kmsg.StreamsAssignment) {
		for scope, tasks := range map[string][]string{
			"the group": taskNames(a.ActiveTasks), process: taskNames(a.ActiveTasks, a.StandbyTasks, a.WarmupTasks),
		} {
			for _, task := range tasks {
				key := [3]string{view, scope, task}
				if seen[key] {
					s.t.Fatalf("task %s is %s twice in %s", task, view, scope)
				}
				seen[key] = true
			}
		}
	}
	members := map[string]bool{}
	for _, m := range s.described().Members {
		members[m.MemberID] = true
		claim("assigned", m.ProcessID, &m.Assignment)
	}
	for _, th := range s.threads {
		if members[th.id] {
			claim("run", th.process, &th.owned)
		}
	}
}

func (s *streamsSim) checkReplay() {
	want := s.described()
	for i := range want.Members {
		want.Members[i].TaskOffsets, want.Members[i].TaskEndOffsets = nil, nil // not stored
	}
	for _, compacted := range []bool{false, true} {
		if got := s.replayed(compacted).DescribeStreams("app", false); !reflect.DeepEqual(got, want) {
			s.t.Fatalf("replayed (compacted: %v):\n%+v\nwant\n%+v", compacted, got, want)
		}
	}
}

// rest goes on without faults until nothing is written for longer than a session.
func (s *streamsSim) rest() {
	for round, quiet := 0, 0; quiet < 11; round++ {
		if round > 150 {
			s.t.Fatalf("the group does not settle: %+v", s.described())
		}
		records := len(s.log)
		for _, th := range s.threads {
			th.restored = 1000
			s.beat(th)
			th.follow()
		}
		s.checkOwners()
		s.pass(s.set.Heartbeat)
		quiet++
		if len(s.log) > records {
			quiet = 0
		}
	}
	processes, actives, standbys, fair := map[string]bool{}, 0, 0, 2*s.partitions/len(s.threads)
	for _, th := range s.threads {
		n := len(taskNames(th.owned.ActiveTasks))
		if n < fair || n > fair+1 || len(th.owned.WarmupTasks) > 0 {
			s.t.Errorf("%s has %+v, want %d active tasks or one more", th.id, th.owned, fair)
		}
		processes[th.process], actives, standbys = true, actives+n, standbys+len(taskNames(th.owned.StandbyTasks))
	}
	state := s.described().State
	if state != "Stable" || actives != 2*s.partitions || standbys != s.partitions*min(s.set.Standbys, len(processes)-1) {
		s.t.Errorf("%s with %d active and %d standby tasks for %d partitions", state, actives, standbys, s.partitions)
	}
}
