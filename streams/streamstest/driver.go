// SPDX-License-Identifier: Apache-2.0

// Package streamstest runs a topology in a test, without a broker. A [Driver] runs the same tasks
// as a real application, but keeps stores and topics in memory. By default, all results of a record
// are committed when [Pipe.Send] returns.
package streamstest

import (
	"maps"
	"slices"
	"testing"
	"time"

	"gregor/streams"
	"gregor/streams/internal/plan"
	"gregor/streams/internal/store"
	"gregor/streams/internal/testhook"
)

// Config holds the settings of a [Driver], for [NewWith]. With the zero Config, the driver behaves
// like Java's TopologyTestDriver.
type Config struct {
	// Start is the initial time of the driver's wall clock. The default is the Unix epoch.
	Start time.Time
	// Partitions is the partition count of the application's input and output topics. The default is 1.
	Partitions int
	// NoCache turns caching off, so that tables pass on every update.
	NoCache bool
	// ManualCommit stops the driver from committing after each record. Until the test calls
	// [Driver.Commit], caches then merge updates, and [Driver.Crash] discards the uncommitted work.
	ManualCommit bool
	// DeadLetter names the topic that receives failed records, like [streams.Config.DeadLetter].
	DeadLetter string
	// OnError decides what happens to a record that failed, like [streams.Config.OnError]. The
	// pauses of [streams.Retry] advance the driver's wall clock, and take no real time.
	OnError func(streams.Failure) streams.Verdict
	// ExpectFailure keeps the test going when the application fails. [Driver.Err] returns the error.
	ExpectFailure bool
	// MaxTimeAhead is how far the time of an input record may be ahead of the driver's wall clock.
	// A record beyond this limit fails. By default there is no limit.
	MaxTimeAhead time.Duration
	// Topics lists the topic names against which the pattern of [streams.FromPattern] is matched.
	Topics []string
	// LateTopic names the topic for records that are too late for a window, a join or a versioned
	// table, like [streams.Config.LateTopic].
	LateTopic string
	// CloseIdleAfter lets [Driver.Advance] close the last windows of an input that has had no
	// records for this long, like [streams.Config.CloseIdleAfter].
	CloseIdleAfter time.Duration
	// Seed chooses the speeds of the tasks in [Driver.Backlog], and the moments of commits and crashes.
	Seed uint64
}

// Driver runs a topology in memory for one test. [New] creates a driver, and [Topic] gives access
// to its topics. Use a driver only from the test's goroutine.
type Driver struct {
	t           testing.TB
	config      Config
	topology    *streams.Topology
	inside      testhook.Topology
	partitions  map[string]int32
	readers     map[string][]*runner // by source topic and partition
	runners     []*runner
	globals     map[*plan.Store]*store.Memory
	logs        map[string]*topicLog
	pending     []message // written, and not yet given to the task that reads them
	uncommitted []message // what the test has sent since the last commit
	now         int64
	retries     int // since the test's last call
	err         error

	backlog   *backlog // not nil from the call of Backlog until its records are processed
	laneBytes int      // task.Config.LaneBytes
}

// maxRetries ends a test whose OnError never gives up.
const maxRetries = 1000

// New returns a driver that runs the topology until the test ends. A mistake in the topology, or a
// record that fails, fails the test.
func New(t testing.TB, topology *streams.Topology) *Driver {
	t.Helper()
	return NewWith(t, topology, Config{})
}

// NewWith returns a driver that runs the topology with the settings c until the test ends. A
// mistake in the topology fails the test.
func NewWith(t testing.TB, topology *streams.Topology, c Config) *Driver {
	t.Helper()
	if topology == nil {
		t.Fatal("the topology is nil")
	}
	inside, err := testhook.Open(topology)
	if err != nil {
		t.Fatal(err)
	}
	d := &Driver{
		t: t, config: c, topology: topology, inside: inside,
		readers: map[string][]*runner{}, globals: map[*plan.Store]*store.Memory{}, logs: map[string]*topicLog{},
	}
	if !c.Start.IsZero() {
		d.now = c.Start.UnixMilli()
	}
	if err := d.planTasks(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(d.closeTasks)
	d.do(d.openTasks)
	return d
}

// do runs one step of the test and all its consequences.
func (d *Driver) do(step func()) {
	d.t.Helper()
	if d.err != nil {
		return
	}
	d.retries = 0
	step()
	switch {
	case d.backlog != nil:
	case d.config.ManualCommit:
		d.deliver()
	default:
		d.commit()
	}
	if d.err != nil && !d.config.ExpectFailure {
		d.t.Fatal(d.err)
	}
}

// Err returns the error that has stopped the application, or nil. Such an error fails the test at
// once, unless [Config.ExpectFailure] is set.
func (d *Driver) Err() error { return d.err }

// Now returns the time of the driver's simulated wall clock, in UTC.
func (d *Driver) Now() time.Time { return time.UnixMilli(d.now).UTC() }

// Advance moves the wall clock and fires the timers that are due. Only records move stream time,
// unless [Config.CloseIdleAfter] is set. With that setting, Advance also commits.
func (d *Driver) Advance(by time.Duration) {
	d.t.Helper()
	if by < 0 {
		d.t.Fatalf("Advance(%v): the clock cannot go back", by)
	}
	d.do(func() {
		d.now += by.Milliseconds()
		if d.backlog != nil {
			return
		}
		for _, r := range d.runners {
			d.process(r)
		}
		d.closeIdleWindows()
	})
}

// Commit flushes the caches and makes all output visible. A test needs to call Commit only if
// [Config.ManualCommit] is set.
func (d *Driver) Commit() {
	d.t.Helper()
	if d.backlog == nil {
		d.do(d.commit)
	}
}

// Crash replaces the application by a new instance with an empty disk. As with exactly-once
// processing, uncommitted output is discarded, stores are restored from their changelogs, and
// uncommitted input is processed again. Crash also restarts an application that has failed.
func (d *Driver) Crash() {
	d.t.Helper()
	if d.backlog != nil && d.err == nil {
		d.backlog.crashes++
		return
	}

	d.err = nil
	d.do(func() {
		again := d.uncommitted
		d.restart()
		if d.backlog != nil {
			d.backlog.run()
		}
		for _, m := range again {
			d.send(m)
		}
	})
}

// restart returns to the last commit.
func (d *Driver) restart() {
	d.closeTasks()
	for _, l := range d.logs {
		l.abort()
	}
	d.pending, d.uncommitted = nil, nil
	d.openTasks()
}

// Dropped returns how many records were dropped since the start or the last
// crash, by reason: null-key, null-value, late, expired, duplicate, outdated, skipped or failed.
func (d *Driver) Dropped() map[string]int64 {
	all := map[string]int64{}
	for _, r := range d.runners {
		if r.task == nil {
			continue
		}
		for dropped, n := range r.task.Stats().Dropped {
			all[dropped.Reason] += n
		}
	}
	return all
}

// Topics returns the sorted names of all topics with committed records, internal ones included.
func (d *Driver) Topics() []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(d.logs)), func(name string) bool { return d.logs[name].committed == 0 })
}
