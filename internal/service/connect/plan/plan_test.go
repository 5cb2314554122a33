// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"
	"time"

	"gregor/internal/testing/seeds"
)

const maxDelay = 10 * time.Second

// group simulates workers. All messages pass through their encoding.
type group struct {
	t          *testing.T
	name       string
	now        time.Time
	leader     Assignor
	configured []Job
	workers    []Metadata
	revoked    int
}

func newGroup(t *testing.T, tasks int, urls ...string) *group {
	g := &group{t: t, now: time.Unix(1, 0), leader: Assignor{MaxDelay: maxDelay}}
	g.configure("a", tasks)
	for _, url := range urls {
		g.workers = append(g.workers, Metadata{URL: url})
	}
	g.settle()
	return g
}

// configure deletes the connector if tasks is -1.
func (g *group) configure(name string, tasks int) {
	g.configured = slices.DeleteFunc(g.configured, func(j Job) bool { return j.Connector == name })
	for i := -1; i < tasks; i++ {
		g.configured = append(g.configured, Job{name, i})
	}
}

// round runs a rebalance whose response does not reach the worker with the index unreached.
func (g *group) round(unreached int) (delay time.Duration, again bool) {
	var joined []Metadata
	for _, w := range g.workers {
		m, err := DecodeMetadata(w.Encode(Sessioned))
		if err != nil {
			g.t.Fatal(err)
		}
		joined = append(joined, m)
	}
	running := countReports(joined)
	for i, sent := range g.leader.Assign(g.now, g.configured, joined).Assignments {
		a, err := DecodeAssignment(sent.Encode(Sessioned))
		if err != nil || a.Delay > maxDelay {
			g.t.Fatalf("%s: %+v, %v", g.name, a, err)
		}
		for _, j := range a.Assigned {
			running[j]++
			if running[j] > 1 || slices.Contains(a.Revoked, j) || !slices.Contains(g.configured, j) {
				g.t.Fatalf("%s: %v is assigned though it runs, is revoked or was deleted", g.name, j)
			}
		}
		if i != unreached {
			g.workers[i].Jobs = a.Apply(g.workers[i].Jobs)
		}
		g.revoked += len(a.Revoked)
		delay, again = a.Delay, again || len(a.Revoked) > 0 || a.Delay > 0
	}
	return delay, again
}

func (g *group) settle() {
	for range 6 {
		delay, again := g.round(-1)
		g.now = g.now.Add(delay)
		if !again {
			g.checkSettled()
			return
		}
	}
	g.t.Fatalf("%s: the group does not settle: %v", g.name, g.workers)
}

func (g *group) checkSettled() {
	var all []Job
	var connectors, tasks []int
	for _, w := range g.workers {
		n := len(slices.DeleteFunc(slices.Clone(w.Jobs), Job.IsTask))
		all, connectors, tasks = append(all, w.Jobs...), append(connectors, n), append(tasks, len(w.Jobs)-n)
	}
	if len(all) != len(g.configured) || !reflect.DeepEqual(setOf(all), setOf(g.configured)) {
		g.t.Fatalf("%s: %v run, want %v", g.name, all, g.configured)
	}
	if slices.Max(connectors)-slices.Min(connectors) > 1 || slices.Max(tasks)-slices.Min(tasks) > 1 {
		g.t.Fatalf("%s: uneven: connectors %v, tasks %v", g.name, connectors, tasks)
	}
}

func TestSimulation(t *testing.T) {
	for seed := range seeds.All(t, 50, 2) {
		random := rand.New(rand.NewPCG(seed, 0))
		g := newGroup(t, 3, "first")
		g.name = fmt.Sprint("seed ", seed)
		var absent []Metadata
		for step := range 40 {
			switch i, event := random.IntN(len(g.workers)), random.IntN(8); {
			case event == 0:
				g.workers = append(g.workers, Metadata{URL: fmt.Sprint(step)})
			case event <= 2 && len(g.workers) > 1:
				if event == 1 { // killed; else cut off, to return with its old jobs
					g.workers[i].Jobs = nil
				}
				absent = append(absent, g.workers[i])
				g.workers = slices.Delete(g.workers, i, i+1)
			case event == 3 && len(absent) > 0:
				g.workers, absent = append(g.workers, absent[0]), absent[1:]
			case event == 4:
				g.leader = Assignor{MaxDelay: maxDelay}
			case event == 5:
				g.settle()
			default:
				g.configure(fmt.Sprint("c", random.IntN(6)), random.IntN(9)-1)
			}
			g.round(random.IntN(20))
			g.now = g.now.Add(time.Duration(random.IntN(3)*random.IntN(3)) * time.Second)
		}
		g.settle()
	}
}

func TestNewWorkerMovesOnlyItsShare(t *testing.T) {
	g := newGroup(t, 12, "x", "y", "z")
	g.workers = append(g.workers, Metadata{URL: "new"})
	g.settle()
	if g.revoked != 3 {
		t.Errorf("%d jobs were stopped, want 3", g.revoked)
	}
}

func TestJobsWaitForAnAbsentWorker(t *testing.T) {
	g := newGroup(t, 4, "x", "y")
	g.workers = g.workers[:1]
	g.round(-1)
	g.now = g.now.Add(time.Second)
	if delay, _ := g.round(-1); delay != maxDelay-time.Second || len(g.workers[0].Jobs) != 3 {
		t.Fatalf("delay %v, workers %v", delay, g.workers)
	}
	g.workers = append(g.workers, Metadata{URL: "y"})
	if _, again := g.round(-1); again {
		t.Error("the worker is back, but its jobs still wait")
	}
	g.checkSettled()
}

func TestConsecutiveRevocationsPause(t *testing.T) {
	g := newGroup(t, 12, "x")
	for i, want := range []time.Duration{0, 40 * time.Millisecond} {
		g.workers = append(g.workers, Metadata{URL: fmt.Sprint(i)})
		if delay, _ := g.round(-1); delay != want {
			t.Errorf("round %d: delay %v, want %v", i, delay, want)
		}
	}
}

func FuzzMetadata(f *testing.F) {
	whole := Metadata{"http://a:8083/", 7, []Job{{"a", -1}, {"b", 2}}}.Encode(Compatible)
	for n := range whole {
		if _, err := DecodeMetadata(whole[:n]); err == nil {
			f.Errorf("%d of %d bytes are accepted", n, len(whole))
		}
	}
	f.Add(whole)
	f.Fuzz(func(t *testing.T, b []byte) {
		if m, err := DecodeMetadata(b); err == nil {
			if again, err := DecodeMetadata(m.Encode(Sessioned)); err != nil || !reflect.DeepEqual(m, again) {
				t.Errorf("%v became %v, %v", m, again, err)
			}
		}
	})
}
