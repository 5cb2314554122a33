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

// Task is a [connect.Task] that keeps everything in memory. Set its fields before opening a connector with it.
// To simulate a restart, call Stop, close the connector's task, and open another with the same Task.
type Task struct {
	Name     string            // of the connector; "test" by default
	Memory   int               // the budget; 64 MiB by default
	Tolerant bool              // errors.tolerance=all
	Access   connect.Access    // for OpenSource and OpenSink
	TopicIDs map[string]string // by topic; "id" by default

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
	err       error
}

// Rejection is a call of Reject.
type Rejection struct {
	Record connect.Record
	Cause  error
}

// New returns a Task. When the test ends it waits for the goroutines that Go started.
func New(t testing.TB) *Task {
	task := &Task{
		Name: "test", Memory: 64 << 20, t: t, spool: sync.OnceValue(t.TempDir),
		positions: map[string]connect.Position{}, counters: map[string]int64{},
	}
	t.Cleanup(task.goroutines.Wait)
	return task
}

// OpenSource validates the properties, plans one task and opens it. The caller closes it.
func (t *Task) OpenSource(p connect.Plugin, properties map[string]string) (connect.SourceTask, error) {
	ctx := t.context()
	c, err := t.plan(ctx, p, p.Source(), properties)
	if err != nil {
		return nil, err
	}
	return p.Source().Open(ctx, c, t)
}

// OpenSink validates the properties, plans one task and opens it. The caller closes it.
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

// Stop ends the contexts given to Open and Go so far, as the runtime does before Close.
func (t *Task) Stop() {
	defer t.lock()()
	for _, cancel := range t.cancels {
		cancel()
	}
	t.cancels = nil
}

// Commit stores the positions of records. They pass through JSON, as they do in a worker.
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

// Rejected returns the calls of Reject so far.
func (t *Task) Rejected() []Rejection { defer t.lock()(); return slices.Clone(t.rejected) }

// Counter returns the sum of what Count was given.
func (t *Task) Counter(metric string) int64 { defer t.lock()(); return t.counters[metric] }

// Reserved returns the bytes reserved and not released.
func (t *Task) Reserved() int { defer t.lock()(); return t.reserved }

// WaitingFor returns the last reason given to Waiting.
func (t *Task) WaitingFor() string { defer t.lock()(); return t.waiting }

// Err returns the first error of a goroutine that Go started.
func (t *Task) Err() error { defer t.lock()(); return t.err }

// The remaining methods implement connect.Task.

func (t *Task) ID() string                   { return t.Name + "-0" }
func (t *Task) Connector() string            { return t.Name }
func (t *Task) Log() *slog.Logger            { return slog.New(slog.NewTextHandler(t.t.Output(), nil)) }
func (t *Task) Budget() int                  { return t.Memory }
func (t *Task) SpoolDir() (string, error)    { return t.spool(), nil }
func (t *Task) Release(n int)                { defer t.lock()(); t.reserved -= n }
func (t *Task) Count(metric string, n int64) { defer t.lock()(); t.counters[metric] += n }
func (t *Task) Waiting(reason string)        { defer t.lock()(); t.waiting = reason }

func (t *Task) Offset(_ context.Context, partition map[string]any) (map[string]any, error) {
	defer t.lock()()
	return maps.Clone(t.positions[key(partition)].Offset), nil
}

func (t *Task) Offsets(context.Context) ([]connect.Position, error) {
	defer t.lock()()
	return slices.Collect(maps.Values(t.positions)), nil
}

func (t *Task) TopicID(topic string) string { return cmp.Or(t.TopicIDs[topic], "id") }

func (t *Task) Reserve(n int) bool {
	defer t.lock()()
	if t.reserved > 0 && t.reserved+n > t.Memory {
		return false
	}
	t.reserved += n
	return true
}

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

func (t *Task) Reject(r connect.Record, cause error) error {
	defer t.lock()()
	t.rejected = append(t.rejected, Rejection{r, cause})
	if t.Tolerant {
		return nil
	}
	return cause
}
