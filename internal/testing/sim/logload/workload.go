// SPDX-License-Identifier: Apache-2.0

// Package logload is a random workload for logs, whose every response is checked by package logmodel.
//
// A seed draws a World and then a history of steps. In a step, each partition has one writer, some readers fetch, and one
// operation changes settings, deletes records or causes a fault. A writer repeats a request until it knows the outcome. So at the
// end of a step the model is exact, and the responses of the step are checked against it.
//
// Package drawn provides the settings that the model need not know, and changes of them. At the end of a run,
// compaction and retention must finish their work.
//
// The same workload runs against a simulated cluster and against real processes.
//
// Concurrency: Run's goroutine performs the operations and is the only one that calls Cluster's methods for faults. Workload.mu
// guards all state of topics and partitions, and nobody waits while holding it.
package logload

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/testing/drawn"
	"gregor/internal/testing/sim/logmodel"
)

// Ending is a way in which a node goes down.
type Ending string

// Only simulated nodes have the last two.
const (
	Stop     Ending = "stop"
	Kill     Ending = "kill"
	PowerCut Ending = "power cut"
	LostDisk Ending = "lost disk"
)

// Cluster is a running cluster of a World. Its nodes have the ids from 1 on.
type Cluster interface {
	Dial(ctx context.Context, node int32) (net.Conn, error)
	Client(opts ...kgo.Opt) *kgo.Client
	// Dirs returns the log directories of a node.
	Dirs(node int32) []string
	// Files returns the disk space of each file in the log directories of a node, by its path.
	Files(node int32) map[string]int64
	// Note records a step for the report of a failure.
	Note(format string, args ...any)

	Down(node int32, how Ending)
	// Up starts a node, and does not wait for it.
	Up(node int32)
}

// Simulation is what a Cluster of a simulated World can also do.
type Simulation interface {
	// Isolate cuts the links between a node and the others. Clients still reach it.
	Isolate(node int32) (heal func())
	// RemoveIndexes removes some offset and time indexes of a node that is down.
	RemoveIndexes(node int32)
	// Disturb makes the network or the store slow and unreliable.
	Disturb() (end func())
	// EndPauses lets all further reads of logs run without pauses.
	EndPauses()
	// Uploaded returns an error unless the store has all closed segments of a tiered partition.
	Uploaded(leader int32, topic string, partition int32) error
}

// Counts say how much a run has checked.
type Counts struct{ Records, Fetches, FollowerFetches, TimedFetches, KeyPages, Bytes, BrokerChanges, CompactedReplicas int }

// Workload is one run of a World.
type Workload struct {
	world   World
	cluster Cluster
	// dice, examples and admin belong to Run's goroutine.
	dice     dice
	examples *drawn.Source
	admin    *client
	// filler has the bytes of all values.
	filler []byte
	// clock is the logical time, which also provides producer ids.
	clock atomic.Int64

	mu     sync.Mutex
	topics []*topic
	// byID also has the ids of deleted topics.
	byID map[[16]byte]*topic
	// absent is the node that is down or cut off for several steps, or 0.
	absent    int32
	unchecked []observation
	counts    Counts
	violation error
}

// New returns the workload of a world.
func New(world World) *Workload {
	w := &Workload{world: world, dice: newDice(world.Seed, 1), byID: map[[16]byte]*topic{}}
	w.examples = world.newSource(w.dice.Uint64())
	w.filler = make([]byte, 2*world.BatchBytes+4096)
	for i := range w.filler {
		w.filler[i] = byte(w.dice.Uint32() % 16) // Codecs halve such bytes.
	}
	return w
}

// Run runs all steps, and returns the first violation.
func (w *Workload) Run(cluster Cluster) (Counts, error) {
	w.cluster, w.admin = cluster, newClient(cluster)
	defer w.admin.close()

	for i := range w.world.Topics {
		w.create(w.addTopic(fmt.Sprintf("t%d", i)))
	}
	w.settle()

	for step := 0; step < w.world.Steps && !w.failed(); step++ {
		w.step(func(operation) bool { return true })
		w.settle()
		w.checkDiskUse()
	}

	w.search()
	if w.world.Tiering && w.world.Simulated {
		w.tierAll()
		w.awaitUploads()
		w.search()
	}
	for _, p := range w.partitions() {
		w.compareReplicas(p)
	}
	w.check()
	w.timeFetches()
	w.finishUpkeep()

	w.mu.Lock()
	defer w.mu.Unlock()
	for _, t := range w.topics {
		for _, p := range t.partitions {
			w.counts.Records += int(p.log().End())
		}
	}
	return w.counts, w.violation
}

// step performs one of the world's operations that are eligible, or only writes and reads.
func (w *Workload) step(eligible func(operation) bool) {
	choices := []operation{{name: "write", do: (*Workload).onlyWrite}}
	for _, op := range operations() {
		if eligible(op) && slices.Contains(w.world.Operations, op.name) {
			choices = append(choices, slices.Repeat([]operation{op}, op.weight)...)
		}
	}

	op := pick(w.dice, choices...)
	if !w.failed() {
		w.cluster.Note("step: %s", op.name)
		op.do(w)
		w.check()
	}
}

// underLoad runs an action while all partitions are read, and usually written. An append refreshes much of a replica's state,
// so some faults show only without one.
func (w *Workload) underLoad(action func()) {
	written := w.partitions()
	if w.dice.oneIn(4) {
		written = nil
	}
	w.whileReading(func() {
		w.whileWriting(written, false, func() {
			if w.dice.oneIn(3) {
				w.changeBrokerSettings()
			}
			action()
		})
	})
}

// observation is a fetch that waits for the end of its step.
type observation struct {
	reader   string
	fetch    logmodel.Fetch
	fairness *logmodel.Fairness
	// sources has the partition of each of the fetch's parts.
	sources []source
}

// source is a partition, with the first of its histories that a broker may have had when a request was sent.
type source struct {
	partition *partition
	history   int
}

// check checks the responses so far. No writer may be running.
func (w *Workload) check() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.allowLocked()

	for _, o := range w.unchecked {
		if w.violation != nil {
			break // A writer may have given up, so the model is no longer exact.
		}
		for i, s := range o.sources {
			o.fetch.Parts[i].Logs = s.partition.histories[s.history:]
			w.counts.Bytes += len(o.fetch.Parts[i].Batches)
			if o.fetch.Parts[i].KeyRead != nil {
				w.counts.KeyPages++
			}
		}

		if err := errors.Join(o.fetch.Check(), o.fairness.Check(&o.fetch)); err != nil {
			w.violation = fmt.Errorf("%s: %w", o.reader, err)
		}
		switch {
		case o.fetch.Follower:
			w.counts.FollowerFetches++
		case o.fetch.Timing != nil:
			w.counts.TimedFetches++
		default:
			w.counts.Fetches++
		}
	}
	w.unchecked = nil
}

// allowLocked tells the models what the settings may have removed until now.
func (w *Workload) allowLocked() {
	now := time.Now().UnixMilli()
	for _, t := range w.topics {
		for _, p := range t.partitions {
			for _, s := range t.inForce {
				p.log().Allow(s.Policy, now)
			}
			if t.untiering {
				p.log().AllowStart(p.log().End())
			}
		}
	}
}

// verify runs a check of a partition's model. No writer may be running.
func (w *Workload) verify(p *partition, check func(*logmodel.Log) error) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.allowLocked()
	return check(p.log())
}

func (w *Workload) fail(err error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.violation == nil {
		w.violation = err
	}
}

func (w *Workload) failed() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.violation != nil
}

// locked runs f with mu held.
func (w *Workload) locked(f func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	f()
}
