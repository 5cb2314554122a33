// SPDX-License-Identifier: Apache-2.0

package streams

import (
	"cmp"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/broker/coord/group/record"
)

// task processes the partitions with one index of all sources of a subtopology.
type task struct {
	subtopology string
	partition   int32
}

func (t task) compare(o task) int {
	return cmp.Or(cmp.Compare(t.subtopology, o.subtopology), cmp.Compare(t.partition, o.partition))
}

// role is what a member does with a task. The numbers are the indexes of record.TasksByRole.
type role int8

const (
	active  role = iota // it processes records
	standby             // it keeps a copy of the state
	warmup              // it builds a copy of the state, in order to become active
)

// holding is how a member has a task.
type holding struct {
	role  role
	since int32 // the member epoch from which an assigned task is active
}

// tasks are those of one member. They are not changed once they are part of a group.
type tasks map[task]holding

func (ts tasks) has(t task) bool {
	_, ok := ts[t]
	return ok
}

func (ts tasks) hasAs(t task, r role) bool {
	h, ok := ts[t]
	return ok && h.role == r
}

func (ts tasks) sameRoles(other tasks) bool {
	return maps.EqualFunc(ts, other, func(a, b holding) bool { return a.role == b.role })
}

func (ts tasks) sorted() []task { return slices.SortedFunc(maps.Keys(ts), task.compare) }

// listed returns the tasks as records contain them.
func (ts tasks) listed(epochs bool) (all record.TasksByRole) {
	for _, t := range ts.sorted() {
		h := ts[t]
		if l := all[h.role]; len(l) == 0 || l[len(l)-1].Subtopology != t.subtopology {
			all[h.role] = append(l, record.Tasks{Subtopology: t.subtopology, AssignmentEpochs: []int32{}})
		}
		last := &all[h.role][len(all[h.role])-1]
		last.Partitions = append(last.Partitions, t.partition)
		if epochs && h.role == active {
			last.AssignmentEpochs = append(last.AssignmentEpochs, h.since)
		}
	}
	return all
}

// collected reads the tasks of a record. epoch is that of active tasks without one.
func collected(all *record.TasksByRole, epoch int32) tasks {
	ts := tasks{}
	for r := warmup; r >= active; r-- { // of two roles, active counts
		for _, l := range all[r] {
			for i, p := range l.Partitions {
				h := holding{role: r}
				if i < len(l.AssignmentEpochs) {
					h.since = l.AssignmentEpochs[i]
				} else if r == active {
					h.since = epoch
				}
				ts[task{l.Subtopology, p}] = h
			}
		}
	}
	return ts
}

// assignment returns the tasks as responses contain them. No list is null.
func (ts tasks) assignment() kmsg.StreamsAssignment {
	all := [3][]kmsg.TaskIDs{{}, {}, {}}
	for r, list := range ts.listed(false) {
		for _, l := range list {
			all[r] = append(all[r], kmsg.TaskIDs{SubtopologyID: l.Subtopology, Partitions: l.Partitions})
		}
	}
	return kmsg.StreamsAssignment{ActiveTasks: all[active], StandbyTasks: all[standby], WarmupTasks: all[warmup]}
}

// ownedTasks are those that a client says it has; nil: it did not say anything.
func ownedTasks(req *kmsg.StreamsGroupHeartbeatRequest) tasks {
	if req.ActiveTasks == nil {
		return nil
	}
	var all record.TasksByRole
	for r, list := range [][]kmsg.TaskIDs{req.ActiveTasks, req.StandbyTasks, req.WarmupTasks} {
		for _, l := range list {
			all[r] = append(all[r], record.Tasks{Subtopology: l.SubtopologyID, Partitions: l.Partitions})
		}
	}
	return collected(&all, 0)
}
