// SPDX-License-Identifier: Apache-2.0

package member

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/streams/internal/plan"
)

// ProtocolType is that of a classic group. Its members exchange Subscription and Assignment as JSON.
const ProtocolType = "gregor-streams"

// Protocol contains a hash of the topology, so the coordinator refuses a different program.
func Protocol(p *plan.Plan) string {
	sum := sha256.Sum256((&kmsg.StreamsGroupHeartbeatRequest{Topology: Topology(p)}).AppendTo(nil))
	return fmt.Sprintf("v1-%x", sum[:8])
}

// Subscription is what a member of a classic group tells the leader.
type Subscription struct {
	Endpoint string
	Owned    Tasks
	Progress map[Task]Progress
	Process  string `json:",omitempty"`
	Rejoined bool   `json:",omitempty"` // It makes the second subscription of a static member differ, which causes a rebalance.
	CanMerge bool   `json:",omitempty"` // The member understands stamps and the positions of lanes.
}

// Assignment is the leader's answer.
type Assignment struct {
	Tasks  Tasks
	Routes []Route
	Active int  `json:",omitempty"` // tasks in the whole group
	Copied bool `json:",omitempty"` // Another member has the same process id.
	Merge  bool `json:",omitempty"` // All members can merge. A leader that cannot merge leaves it out.
}

// Serves reports whether all of a number of tasks are active, and the others know a member's endpoint.
func (a Assignment) Serves(tasks int, endpoint string) bool {
	return a.Active == tasks && (endpoint == "" || slices.ContainsFunc(a.Routes, func(r Route) bool { return r.Endpoint == endpoint }))
}

// Assign returns an assignment for each member. A task that moves is given to
// nobody: its owner gives it up and joins again (as in KIP-429).
func Assign(p *plan.Plan, partitions map[string]int32, members []Subscription, standbys int) []Assignment {
	var all []Task // They are ordered by partition, so that each member gets a part of each subtopology.
	for _, sub := range p.Subtopologies {
		for partition := range sub.Tasks(partitions) {
			all = append(all, Task{sub.ID, partition})
		}
	}
	slices.SortStableFunc(all, func(a, b Task) int { return cmp.Compare(a.Partition, b.Partition) })
	b := balance{members: members, each: len(all) / len(members), spare: len(all) % len(members)}
	for range members {
		b.tasks = append(b.tasks, Tasks{})
	}
	free := slices.DeleteFunc(slices.Clone(all), func(id Task) bool { return b.activate(id, b.owner(id)) })
	for _, id := range free {
		for _, i := range b.candidates(id) {
			if b.activate(id, i) {
				break
			}
		}
	}
	for _, id := range all {
		if len(p.Subtopologies[id.Subtopology].Logged()) > 0 {
			others := b.candidates(id)
			for _, i := range others[:min(standbys, len(others))] {
				b.tasks[i][id] = Standby
			}
		}
	}
	return b.assignments()
}

type balance struct {
	members     []Subscription
	tasks       []Tasks
	each, spare int // every member gets each active tasks, and spare members one more
}

func (b *balance) owner(id Task) int {
	return slices.IndexFunc(b.members, func(m Subscription) bool { return m.Owned[id] == Active })
}

// activate gives a task to member i if that has room.
func (b *balance) activate(id Task, i int) bool {
	if i < 0 || len(b.tasks[i]) >= b.each+min(b.spare, 1) {
		return false
	}
	b.tasks[i][id] = Active
	if len(b.tasks[i]) > b.each {
		b.spare--
	}
	return true
}

// candidates returns the members without the task: those with the most of its state first, then the least busy.
func (b *balance) candidates(id Task) (list []int) {
	for i := range b.members {
		if b.tasks[i][id] == "" {
			list = append(list, i)
		}
	}
	slices.SortStableFunc(list, func(i, j int) int {
		return cmp.Or(cmp.Compare(b.members[j].Progress[id].Offset, b.members[i].Progress[id].Offset), len(b.tasks[i])-len(b.tasks[j]))
	})
	return list
}

func (b *balance) assignments() (all []Assignment) {
	var routes []Route
	active := 0
	for i, tasks := range b.tasks {
		for id, role := range tasks {
			if owner := b.owner(id); role == Active && owner >= 0 && owner != i {
				tasks[id] = Warmup
			} else if role == Active {
				active++
			}
		}
		if e := b.members[i].Endpoint; e != "" {
			routes = append(routes, Route{e, tasks})
		}
	}
	merge := !slices.ContainsFunc(b.members, func(m Subscription) bool { return !m.CanMerge })
	seen := map[string]bool{}
	for i, tasks := range b.tasks {
		process := b.members[i].Process
		all = append(all, Assignment{Tasks: tasks, Routes: routes, Active: active, Copied: seen[process], Merge: merge})
		seen[process] = process != ""
	}
	return all
}
