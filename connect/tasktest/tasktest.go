// SPDX-License-Identifier: Apache-2.0

// Package tasktest runs a connector in a unit test, without a broker: the test itself calls Read or Write.
package tasktest

import (
	"cmp"
	"context"
	"encoding/json"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"testing"

	"gregor/connect"
	"gregor/internal/service/connect/position"
)

// Task is a [connect.Task] for unit tests, which keeps its state in memory. Create a Task with
// [New], and set its fields before you open a connector. To simulate a restart, call [Task.Stop],
// close the connector's task, and open the connector again with the same Task.
type Task struct {
	// Name is the name of the connector. The default is "test".
	Name string
	// Memory is the task's memory budget in bytes. The default is 64 MiB.
	Memory int
	// Tolerant makes [Task.Reject] tolerate bad records, like errors.tolerance=all.
	Tolerant bool
	// Access holds the rules for files and addresses that [Task.OpenSource] and [Task.OpenSink]
	// pass to the connector.
	Access connect.Access
	// TopicIDs maps topic names to the ids that [Task.TopicID] returns. Any other topic has the id
	// "id".
	TopicIDs map[string]string

	t          testing.TB
	spool      func() string
	goroutines sync.WaitGroup

	mu        sync.Mutex
	cancels   []context.CancelFunc
	positions map[string]connect.Position
	counters  map[string]int64
	rejected  []Rejection
	reserved  int
	waiting   string
	need      string
	err       error
}

// Rejection holds the arguments of one call of [Task.Reject].
type Rejection struct {
	// Record is the record that the connector rejected.
	Record connect.Record
	// Cause is the error that the connector gave as the reason.
	Cause error
}

// New returns a [Task] with the default settings. The test's cleanup waits for the goroutines that
// [Task.Go] has started.
func New(t testing.TB) *Task {
	task := &Task{
		Name: "test", Memory: 64 << 20, t: t, spool: sync.OnceValue(t.TempDir),
		positions: map[string]connect.Position{}, counters: map[string]int64{},
	}
	t.Cleanup(task.goroutines.Wait)
	return task
}

// OpenSource validates the properties of a source plugin, plans one task, and opens that task. The
// caller must close the returned task.
func (t *Task) OpenSource(p connect.Plugin, properties map[string]string) (connect.SourceTask, error) {
	ctx := t.context()
	c, err := t.plan(ctx, p, p.Source(), properties)
	if err != nil {
		return nil, err
	}
	return p.Source().Open(ctx, c, t)
}

// OpenSink validates the properties of a sink plugin, plans one task, and opens that task. The
// caller must close the returned task.
func (t *Task) OpenSink(p connect.Plugin, properties map[string]string) (connect.SinkTask, error) {
	ctx := t.context()
	c, err := t.plan(ctx, p, p.Sink(), properties)
	if err != nil {
		return nil, err
	}
	return p.Sink().Open(ctx, c, t)
}

func (t *Task) plan(ctx context.Context, p connect.Plugin, planner connect.Planner, properties connect.Config) (connect.Config, error) {
	c, err := p.Configure(properties.With("name", t.Name))
	if err != nil {
		return nil, err
	}
	plan, err := planner.Plan(ctx, maps.Clone(c), 1)
	if err != nil {
		return nil, err
	}
	if len(plan) != 1 {
		t.t.Fatalf("Plan returned %d tasks, want 1", len(plan))
	}
	maps.Copy(c, plan[0])
	return c, nil
}

func (t *Task) lock() (unlock func()) {
	t.mu.Lock()
	return t.mu.Unlock
}

func (t *Task) context() context.Context {
	defer t.lock()()
	ctx, cancel := context.WithCancel(connect.WithAccess(t.t.Context(), t.Access))
	t.cancels = append(t.cancels, cancel)
	return ctx
}

// Stop cancels the contexts that were passed so far to the connector's Open and to the functions of
// [Task.Go]. A worker does the same before closing a task.
func (t *Task) Stop() {
	defer t.lock()()
	for _, cancel := range t.cancels {
		cancel()
	}
	t.cancels = nil
}

// Commit stores the positions of source records, so that [Task.Offset] returns them. As in a
// worker, the positions are encoded as JSON and decoded again.
func (t *Task) Commit(records ...connect.Record) {
	defer t.lock()()
	for _, r := range records {
		switch p := r.Position; {
		case p == nil:
		case p.Offset == nil:
			delete(t.positions, key(p.Partition))
		default:
			t.positions[key(p.Partition)] = connect.Position{Partition: t.stored(p.Partition), Offset: t.stored(p.Offset)}
		}
	}
}

func (t *Task) stored(fields map[string]any) map[string]any {
	b, err := position.Encode(fields)
	if err == nil {
		fields, err = position.Decode(b)
	}
	if err != nil {
		t.t.Errorf("position cannot be stored: %v", err)
	}
	return fields
}

func key(partition map[string]any) string {
	b, _ := json.Marshal(partition)
	return string(b)
}

// Rejected returns the records that the connector has passed to [Task.Reject] so far, with their
// causes.
func (t *Task) Rejected() []Rejection { defer t.lock()(); return slices.Clone(t.rejected) }

// Counter returns the sum that the connector has added to the named metric with [Task.Count].
func (t *Task) Counter(metric string) int64 { defer t.lock()(); return t.counters[metric] }

// Reserved returns the number of bytes that the connector has reserved and not yet released.
func (t *Task) Reserved() int { defer t.lock()(); return t.reserved }

// WaitingFor returns the last reason that the connector has passed to [Task.Waiting].
func (t *Task) WaitingFor() string { defer t.lock()(); return t.waiting }

// Err returns the first error that a function of [Task.Go] returned before its context ended, or
// nil.
func (t *Task) Err() error { defer t.lock()(); return t.err }

// ID returns the connector's name followed by "-0".
func (t *Task) ID() string { return t.Name + "-0" }

// Connector returns the connector's name, which is [Task.Name].
func (t *Task) Connector() string { return t.Name }

// Log returns a logger that writes to the test's output.
func (t *Task) Log() *slog.Logger { return slog.New(slog.NewTextHandler(t.t.Output(), nil)) }

// Budget returns the memory budget in bytes, which is [Task.Memory].
func (t *Task) Budget() int { return t.Memory }

// SpoolDir returns a temporary directory of the test. Every call returns the same directory.
func (t *Task) SpoolDir() (string, error) { return t.spool(), nil }

// Release returns n reserved bytes to the memory budget.
func (t *Task) Release(n int) { defer t.lock()(); t.reserved -= n }

// Count adds n to the named metric, which a test reads with [Task.Counter].
func (t *Task) Count(metric string, n int64) { defer t.lock()(); t.counters[metric] += n }

// NeedsAdministrator records the problem that the connector passes to [connect.NeedsAdministrator].
func (t *Task) NeedsAdministrator(problem string) { defer t.lock()(); t.need = problem }

// Need returns the last problem that the connector has passed to [connect.NeedsAdministrator].
func (t *Task) Need() string { defer t.lock()(); return t.need }

// Waiting records what the connector is waiting for, which a test reads with [Task.WaitingFor].
func (t *Task) Waiting(reason string) { defer t.lock()(); t.waiting = reason }

// Offset returns the offset that [Task.Commit] has stored for a source partition, or nil.
func (t *Task) Offset(_ context.Context, partition map[string]any) (map[string]any, error) {
	defer t.lock()()
	return maps.Clone(t.positions[key(partition)].Offset), nil
}

// Offsets returns all positions that [Task.Commit] has stored, in no particular order.
func (t *Task) Offsets(context.Context) ([]connect.Position, error) {
	defer t.lock()()
	return slices.Collect(maps.Values(t.positions)), nil
}

// TopicID returns the topic's entry in [Task.TopicIDs], or "id" if there is no entry.
func (t *Task) TopicID(topic string) string { return cmp.Or(t.TopicIDs[topic], "id") }

// Reserve counts n bytes against [Task.Memory], and reports whether there was room. Reserve always
// succeeds while nothing is reserved.
func (t *Task) Reserve(n int) bool {
	defer t.lock()()
	if t.reserved > 0 && t.reserved+n > t.Memory {
		return false
	}
	t.reserved += n
	return true
}

// Go runs f in a new goroutine, with a context that ends at [Task.Stop] or with the test. A test
// reads the error of f with [Task.Err].
func (t *Task) Go(_ string, f func(context.Context) error) {
	ctx := t.context()
	t.goroutines.Go(func() {
		err := f(ctx)
		defer t.lock()()
		if t.err == nil && ctx.Err() == nil {
			t.err = err
		}
	})
}

// Reject adds a bad record to [Task.Rejected]. The result is nil if [Task.Tolerant] is set, and
// otherwise cause.
func (t *Task) Reject(r connect.Record, cause error) error {
	defer t.lock()()
	t.rejected = append(t.rejected, Rejection{r, cause})
	if t.Tolerant {
		return nil
	}
	return cause
}
