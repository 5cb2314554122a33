// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"cmp"
	"slices"
	"time"
)

// Assignor is what a leader remembers between rebalances (IncrementalCooperativeAssignor.java). A new leader
// starts with a new one. A job moves in two rounds: it is revoked in one, and assigned when nobody reports it.
type Assignor struct {
	MaxDelay time.Duration // scheduled.rebalance.max.delay.ms

	owners      map[Job]string // URLs, also of absent workers
	holdUntil   time.Time      // while jobs wait for an absent worker
	revokeAfter time.Time
	revokePause time.Duration // grows while consecutive rounds revoke
}

// Result is the outcome of a round.
type Result struct {
	Assignments []Assignment   // in the order of the workers, with Assigned, Revoked and Delay
	Owners      map[Job]string // the URL of each job's worker; jobs that wait or move are missing
}

// load is a worker's share of the connectors, or of the tasks: the two are balanced separately.
type load struct {
	url        string
	jobs       []Job
	assignment *Assignment
}

// Assign plans one round for at least one worker.
func (a *Assignor) Assign(now time.Time, configured []Job, workers []Metadata) Result {
	result := Result{Assignments: make([]Assignment, len(workers)), Owners: map[Job]string{}}
	reports := countReports(workers)
	connectors, tasks := keepValid(workers, setOf(configured), reports, result.Assignments)
	free := slices.DeleteFunc(slices.Clone(configured), func(j Job) bool { return reports[j] > 0 })
	held := a.holdForAbsent(now, free, workers)
	for _, j := range free {
		switch _, waits := held[j]; {
		case waits:
		case j.IsTask():
			giveToLeastLoaded(tasks, j)
		default:
			giveToLeastLoaded(connectors, j)
		}
	}
	delay := a.holdUntil.Sub(now)
	if len(held) == 0 {
		delay = a.balance(now, connectors, tasks)
	}
	a.owners = held
	for _, l := range slices.Concat(connectors, tasks) {
		l.assignment.Delay = delay
		for _, j := range l.jobs {
			result.Owners[j], a.owners[j] = l.url, l.url
		}
	}
	return result
}

func setOf(jobs []Job) map[Job]bool {
	set := make(map[Job]bool, len(jobs))
	for _, j := range jobs {
		set[j] = true
	}
	return set
}

func countReports(workers []Metadata) map[Job]int {
	reports := map[Job]int{}
	for _, w := range workers {
		for _, j := range w.Jobs {
			reports[j]++
		}
	}
	return reports
}

// keepValid revokes jobs that were deleted or run twice, and returns the others.
func keepValid(workers []Metadata, configured map[Job]bool, reports map[Job]int, out []Assignment) (connectors, tasks []*load) {
	for i, w := range workers {
		connectors = append(connectors, &load{url: w.URL, assignment: &out[i]})
		tasks = append(tasks, &load{url: w.URL, assignment: &out[i]})
		for _, j := range w.Jobs {
			switch {
			case !configured[j] || reports[j] > 1:
				out[i].Revoked = append(out[i].Revoked, j)
			case j.IsTask():
				tasks[i].jobs = append(tasks[i].jobs, j)
			default:
				connectors[i].jobs = append(connectors[i].jobs, j)
			}
		}
	}
	return connectors, tasks
}

// holdForAbsent returns the free jobs that wait for their worker to return, with its URL.
//
// Differs from Kafka: a worker that returns under its URL ends the wait; Kafka always waits the whole delay.
func (a *Assignor) holdForAbsent(now time.Time, free []Job, workers []Metadata) map[Job]string {
	held := map[Job]string{}
	for _, j := range free {
		if url, ok := a.owners[j]; ok && !slices.ContainsFunc(workers, func(w Metadata) bool { return w.URL == url }) {
			held[j] = url
		}
	}
	if a.holdUntil.IsZero() {
		a.holdUntil = now.Add(a.MaxDelay)
	}
	if len(held) == 0 || !now.Before(a.holdUntil) {
		a.holdUntil = time.Time{}
		clear(held)
	}
	return held
}

func byLoad(a, b *load) int {
	return cmp.Or(cmp.Compare(len(a.jobs), len(b.jobs)), cmp.Compare(a.url, b.url))
}

func giveToLeastLoaded(loads []*load, j Job) {
	l := slices.MinFunc(loads, byLoad)
	l.jobs = append(l.jobs, j)
	l.assignment.Assigned = append(l.assignment.Assigned, j)
}

// balance revokes what exceeds an even share, or returns the pause before it may do so. Without pauses, a
// worker that keeps joining and leaving would keep all others restarting tasks.
func (a *Assignor) balance(now time.Time, connectors, tasks []*load) time.Duration {
	switch {
	case isEven(connectors) && isEven(tasks):
		a.revokePause, a.revokeAfter = 0, time.Time{}
	case now.Before(a.revokeAfter):
		return a.revokeAfter.Sub(now)
	default:
		revokeExcess(connectors)
		revokeExcess(tasks)
		a.revokePause = min(40*max(a.revokePause, time.Millisecond), a.MaxDelay)
		a.revokeAfter = now.Add(a.revokePause)
	}
	return 0
}

func isEven(loads []*load) bool {
	return len(slices.MaxFunc(loads, byLoad).jobs)-len(slices.MinFunc(loads, byLoad).jobs) <= 1
}

func revokeExcess(loads []*load) {
	total := 0
	for _, l := range loads {
		total += len(l.jobs)
	}
	slices.SortFunc(loads, byLoad)
	for i, l := range loads {
		if share := (total + i) / len(loads); len(l.jobs) > share {
			// The highest task numbers go first, which spreads each connector over the workers.
			slices.SortStableFunc(l.jobs, func(a, b Job) int { return cmp.Compare(a.Task, b.Task) })
			l.jobs, l.assignment.Revoked = l.jobs[:share], append(l.assignment.Revoked, l.jobs[share:]...)
		}
	}
}
