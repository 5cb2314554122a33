// SPDX-License-Identifier: Apache-2.0

package streams

import (
	"cmp"
	"math"
	"slices"
	"time"
)

// assignorName is that of the only assignor.
const assignorName = "sticky"

// thread is a member during an assignment.
type thread struct {
	*member
	*session
	process        *process
	before, target tasks
}

// process is an instance of the application. Its threads share a state directory, so it has at most
// one copy of a task.
type process struct {
	threads []*thread
	load    int // tasks
}

func (p *process) compareLoad(o *process) int {
	return cmp.Compare(p.load*len(o.threads), o.load*len(p.threads))
}

func (p *process) idlest() *thread {
	return slices.MinFunc(p.threads, func(a, b *thread) int { return cmp.Compare(len(a.target), len(b.target)) })
}

// placement is a task during an assignment.
type placement struct {
	task
	stateful bool
	former   []*thread // that had the task or have its state on disk, the best claim first
	holders  []*thread // the active one first
}

func (p *placement) give(th *thread, r role) {
	th.target[p.task] = holding{role: r}
	th.process.load++
	p.holders = append(p.holders, th)
}

// claim ranks how a thread had the task; lower is better. A warm-up comes first, so that a move that
// has begun goes on.
func (p *placement) claim(th *thread) int {
	h, ok := th.before[p.task]
	if !ok {
		return claimOnDisk
	}
	return [...]int{warmup: claimWarmup, active: claimActive, standby: claimStandby}[h.role]
}

const (
	claimWarmup = iota
	claimActive
	claimStandby
	claimOnDisk
)

// sticky balances tasks over threads, and leaves them where their state is as far as the balance allows.
//
// Differs from Kafka's StickyTaskAssignor.java: ties are decided by member id, standbys are spread over
// the values of client tags, and tasks warm up before they move (warmup.go).
type sticky struct {
	now       time.Time
	set       Settings
	threads   []*thread
	processes []*process
	tasks     []*placement // by subtopology and partition
}

// assign returns the members, of which there must be one, with their new targets.
func (s *step) assign(l *layout) []*thread {
	a := sticky{now: s.now, set: s.set}
	processes, former := map[string]*process{}, map[task][]*thread{}
	for _, m := range s.sorted() {
		p := processes[m.ProcessID]
		if p == nil {
			p = &process{}
			processes[m.ProcessID], a.processes = p, append(a.processes, p)
		}
		th := &thread{member: m, session: s.live.session(m.id), process: p, before: s.targets[m.id], target: tasks{}}
		p.threads, a.threads = append(p.threads, th), append(a.threads, th)
		for t := range th.before {
			former[t] = append(former[t], th)
		}
		for t := range th.offsets {
			if !th.before.has(t) {
				former[t] = append(former[t], th)
			}
		}
	}
	for _, sub := range s.topology.Subtopologies {
		for i := range l.tasks[sub.SubtopologyID] {
			t := task{sub.SubtopologyID, i}
			p := &placement{task: t, stateful: len(sub.StateChangelogTopics) > 0, former: former[t]}
			slices.SortStableFunc(p.former, func(x, y *thread) int {
				return cmp.Or(cmp.Compare(p.claim(x), p.claim(y)), cmp.Compare(y.offsets[t], x.offsets[t]))
			})
			a.tasks = append(a.tasks, p)
		}
	}
	a.placeActives()
	s.live.sizes.awaited = a.deferMoves(&s.live.sizes)
	a.placeStandbys()
	return a.threads
}

// placeActives gives each thread the same number of active tasks, or one more.
func (a *sticky) placeActives() {
	quota, extra := len(a.tasks)/len(a.threads), len(a.tasks)%len(a.threads)
	hasRoom := func(th *thread) bool { return len(th.target) < quota || (len(th.target) == quota && extra > 0) }
	give := func(p *placement, th *thread) {
		if len(th.target) == quota {
			extra--
		}
		p.give(th, active)
	}
	// In this order a thread with too many tasks keeps some of each subtopology.
	compare := func(x, y *placement) int { return cmp.Compare(x.partition, y.partition) }
	byPartition := slices.SortedStableFunc(slices.Values(a.tasks), compare)
	for claim := range claimOnDisk + 1 {
		for _, p := range byPartition {
			for _, th := range p.former {
				if len(p.holders) == 0 && p.claim(th) == claim && hasRoom(th) {
					give(p, th)
				}
			}
		}
	}
	for _, p := range a.tasks {
		if len(p.holders) > 0 {
			continue
		}
		var best *process
		for _, c := range a.processes {
			if (best == nil || c.compareLoad(best) < 0) && hasRoom(c.idlest()) {
				best = c
			}
		}
		give(p, best.idlest())
	}
}

// placeStandbys gives each stateful task its standbys, as far as there are processes without it.
func (a *sticky) placeStandbys() {
	stateful := slices.DeleteFunc(slices.Clone(a.tasks), func(p *placement) bool { return !p.stateful })
	copies := min(a.set.Standbys, len(a.processes)-1)
	quota := (len(a.tasks) + copies*len(stateful) + len(a.threads) - 1) / len(a.threads)
	var rest []*placement
	for range copies {
		for _, p := range stateful {
			best, least := a.bestForStandby(p)
			i := slices.IndexFunc(p.former, func(th *thread) bool { return len(th.target) < quota && a.overlap(p, th.process) == least })
			if best != nil && i >= 0 {
				p.give(p.former[i], standby)
			} else {
				rest = append(rest, p)
			}
		}
	}
	for _, p := range rest {
		if best, _ := a.bestForStandby(p); best != nil {
			p.give(best.idlest(), standby)
		}
	}
}

// bestForStandby returns the least loaded of the processes with the least overlap; nil if all have the task.
func (a *sticky) bestForStandby(p *placement) (best *process, least int) {
	least = math.MaxInt
	for _, c := range a.processes {
		if n := a.overlap(p, c); n < least || (n == least && best != nil && c.compareLoad(best) < 0) {
			best, least = c, n
		}
	}
	return best, least
}

// overlap counts the values of rack tags that a process shares with the holders of a task. It is
// math.MaxInt if the process has the task.
func (a *sticky) overlap(p *placement, c *process) (n int) {
	for _, h := range p.holders {
		if h.process == c {
			return math.MaxInt
		}
		for _, key := range a.set.RackTags {
			theirs, _ := h.tag(key)
			if own, ok := c.threads[0].tag(key); !ok || own == theirs {
				n++
			}
		}
	}
	return n
}
