// SPDX-License-Identifier: Apache-2.0

// Package member decides what one member of a group says and owns, with the
// streams protocol (KIP-1071) or the classic one. It has no side effects.
package member

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
)

// Task identifies a task.
type Task struct {
	Subtopology int
	Partition   int32
}

func (t Task) String() string { return fmt.Sprintf("%d_%d", t.Subtopology, t.Partition) }

// MarshalText lets a task be a key in JSON.
func (t Task) MarshalText() ([]byte, error) { return []byte(t.String()), nil }

// UnmarshalText is the inverse of MarshalText.
func (t *Task) UnmarshalText(b []byte) error {
	_, err := fmt.Sscanf(string(b), "%d_%d", &t.Subtopology, &t.Partition)
	return err
}

// Sorted returns the keys of m in order.
func Sorted[V any](m map[Task]V) []Task {
	return slices.SortedFunc(maps.Keys(m), func(a, b Task) int {
		return cmp.Or(cmp.Compare(a.Subtopology, b.Subtopology), cmp.Compare(a.Partition, b.Partition))
	})
}

// Role is what a member does with a task. It is empty for a task that the member does not have.
type Role string

// The roles. A warm-up task is a standby that is meant to become active.
const (
	Active  Role = "active"
	Standby Role = "standby"
	Warmup  Role = "warmup"
)

// Tasks is an assignment.
type Tasks map[Task]Role

// Route lists the tasks of the member that answers queries at an endpoint.
type Route struct {
	Endpoint string
	Tasks    Tasks
}

// Progress sums the positions and the ends of a task's changelogs. End is -1 if it is unknown.
type Progress struct{ Offset, End int64 }

// Ledger divides a member's tasks among its workers. It counts a revoked task
// as owned until its worker has committed and closed it.
type Ledger struct {
	workers int
	slots   map[Task]*slot
}

type slot struct {
	worker  int
	role    Role
	running bool // the worker may be processing the task
}

// NewLedger returns a ledger without tasks.
func NewLedger(workers int) *Ledger { return &Ledger{workers, map[Task]*slot{}} }

// Assign replaces the assignment. A task stays with its worker.
func (l *Ledger) Assign(tasks Tasks) {
	load := map[Role][]int{}
	for _, role := range []Role{"", Active, Standby, Warmup} {
		load[role] = make([]int, l.workers)
	}
	for id, s := range l.slots {
		s.role = tasks[id]
		load[s.role][s.worker]++
	}
	for _, id := range Sorted(tasks) {
		if l.slots[id] == nil {
			counts := load[tasks[id]]
			worker := slices.Index(counts, slices.Min(counts))
			l.slots[id] = &slot{worker: worker, role: tasks[id]}
			counts[worker]++
		}
	}
}

// Take returns the tasks that a worker is to have.
func (l *Ledger) Take(worker int) Tasks {
	tasks := Tasks{}
	for id, s := range l.slots {
		if s.worker == worker && s.role != "" {
			tasks[id], s.running = s.role, s.running || s.role == Active
		}
	}
	return tasks
}

// Settle records that a worker has given up all but the result of its last Take.
func (l *Ledger) Settle(worker int, taken Tasks) {
	for id, s := range l.slots {
		if s.worker != worker {
			continue
		}
		s.running = taken[id] == Active
		if s.role == "" && taken[id] == "" {
			delete(l.slots, id)
		}
	}
}

// Owned returns what the member reports to the group.
func (l *Ledger) Owned() Tasks {
	tasks := Tasks{}
	for id, s := range l.slots {
		if s.running {
			tasks[id] = Active
		} else if s.role != "" {
			tasks[id] = s.role
		}
	}
	return tasks
}
