// SPDX-License-Identifier: Apache-2.0

package connecttest

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"gregor/connect"
)

// Round describes one run of a connector in [Harness.KillAtEveryCall]. Each round needs its own
// data.
type Round struct {
	// Config holds the connector's properties. The property "name" defaults to the name of the
	// round.
	Config map[string]string
	// Done reports whether all data of the round has arrived. The harness calls Done repeatedly.
	Done func() bool
	// Check, if set, verifies the delivered data after the connector has stopped.
	Check func()
}

// callsPerMethod is how many calls of each method get rounds.
const callsPerMethod = 2

var rounds atomic.Int64

// KillAtEveryCall tests that a connector recovers from a crash at each step of its work. One
// undisturbed round shows which methods of the tasks are called. Then each of the first two calls
// of each method, except Plan and Revoked, gets two rounds: one kills the task just before the
// call, and one just after the call. The task restarts, and must finish the round.
//
// prepare sets up each round. The name is unique in the process, and is valid as the name of a
// topic, a table or a queue. A killed task is still closed, because the task shares the test's
// process.
func (h *Harness) KillAtEveryCall(prepare func(name string) Round) {
	h.t.Helper()
	for _, point := range h.runRound(prepare, "") {
		if h.t.Failed() {
			return
		}
		h.runRound(prepare, point)
	}
}

// runRound returns the points that the tasks passed.
func (h *Harness) runRound(prepare func(name string) Round, killAt string) []string {
	h.t.Helper()
	name := fmt.Sprintf("round%d_%s", rounds.Add(1), cmp.Or(killAt, "undisturbed"))
	h.t.Log(name)
	round := prepare(name)
	properties := connect.Config(round.Config).With("name", cmp.Or(round.Config["name"], name))
	k := &killer{killAt: killAt, calls: map[string]int{}}
	c := h.start(properties, k.intercept)
	h.Await(name, round.Done)
	c.Stop()
	if k.rearm() {
		// Everything may have arrived before the kill. Then what matters is what the next task repeats.
		c = h.start(properties, k.intercept)
		h.Await(name+" to settle", k.settled)
		h.Await(name, round.Done)
		c.Stop()
	}
	if round.Check != nil {
		round.Check()
	}
	return k.passed
}

// quiet is how long a restarted task must go without records to count as having caught up.
const quiet = 100 * time.Millisecond

// killer counts calls, and kills at one of them.
type killer struct {
	killAt string

	mu         sync.Mutex
	calls      map[string]int
	passed     []string
	killed     bool
	restarted  time.Time
	lastActive time.Time // zero until a task is ready for records
}

func (k *killer) intercept(method string, after bool) (kill bool) {
	k.mu.Lock()
	defer k.mu.Unlock()
	point := "before_" + strings.ToLower(method)
	if after {
		point = "after_" + strings.ToLower(method)
	}
	if point == "after_assigned" || point == "after_write" || point == "after_read" || (point == "before_read" && k.lastActive.IsZero()) {
		k.lastActive = time.Now()
	}
	k.calls[point]++
	if k.calls[point] > callsPerMethod || method == "Plan" || method == "Revoked" {
		return false
	}
	point += "_" + strconv.Itoa(k.calls[point])
	k.passed = append(k.passed, point)
	k.killed = k.killed || point == k.killAt
	return point == k.killAt
}

// rearm prepares for another start, and reports whether there was a kill.
func (k *killer) rearm() bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.lastActive = time.Time{}
	k.killAt = ""
	k.restarted = time.Now()
	return k.killed
}

// settled gives up on quiet after two seconds, for sources that never run dry.
func (k *killer) settled() bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	return !k.lastActive.IsZero() && (time.Since(k.lastActive) > quiet || time.Since(k.restarted) > 2*time.Second)
}
