// SPDX-License-Identifier: Apache-2.0

package streams

import (
	"fmt"
	"reflect"
	"slices"
	"time"

	"gregor/streams/internal/cache"
	"gregor/streams/internal/plan"
	"gregor/streams/internal/serde"
	"gregor/streams/internal/task"
)

// Process adds a processor. start is called once for each task, and returns the
// function for each record, including those with nulls. Variables in start
// belong to that task; only stores survive it. start may read stores and set
// timers, but not write or emit.
//
// The processor can use the stores that are listed. If there are any but global
// tables, a stream with new keys first passes <app>-<name>-repartition.
func Process[K, V, K2, V2 any](
	s *Stream[K, V], name string, start func(*Context[K2, V2]) func(Record[K, V]) error, stores ...Store,
) *Stream[K2, V2] {
	c := s.topology.call("Process", nil, start)
	s = s.forStores(c, name, stores)
	return process(c, s, newKeys[K2, V2](c), name, start, stores)
}

// ProcessValues is [Process] for a processor that emits only keys that its task
// has received, so that its results need no repartition.
func ProcessValues[K, V, W any](
	s *Stream[K, V], name string, start func(*Context[K, W]) func(Record[K, V]) error, stores ...Store,
) *Stream[K, W] {
	c := s.topology.call("ProcessValues", nil, start)
	s = s.forStores(c, name, stores)
	return process(c, s, sameKeys[W](c, s), name, start, stores)
}

// Differs from Kafka: Java does not repartition here, and silently spreads the state of a key over tasks.
func (s *Stream[K, V]) forStores(c *call, name string, stores []Store) *Stream[K, V] {
	for _, st := range stores {
		if _, global := st.(interface{ isGlobal() }); !global {
			return s.byKey(c, name, 0)
		}
	}
	return s
}

func process[K, V, K2, V2 any](
	c *call, s *Stream[K, V], out *Stream[K2, V2], name string, start func(*Context[K2, V2]) func(Record[K, V]) error,
	stores []Store,
) *Stream[K2, V2] {
	n := out.node
	n.Name = name
	s.topology.keepNullKeys(s.node)
	c.checkName("processor", name)
	c.claim("processor", name, "choose another name")
	openers := map[Store]func(*task.Task) any{}
	for _, st := range stores {
		if st == nil || reflect.ValueOf(st).IsNil() {
			c.failf("a store is nil")
		} else {
			openers[st] = st.connect(c, n)
		}
	}
	stores = slices.Clone(stores)
	s.feed(c, n, func(t *task.Task) flow[K, V] {
		ctx := &Context[K2, V2]{
			processor{task: t, node: n, stores: map[Store]any{}}, out.open(t), serde.TraitsOf[K2](), serde.TraitsOf[V2](),
		}
		p := &ctx.state
		for _, st := range stores {
			p.stores[st] = openers[st](t)
		}
		handle := start(ctx)
		if handle == nil {
			p.misuse("start returned no function")
		}
		p.running = true
		return func(k K, v V, m meta) {
			p.time = m.Time
			accepted(t, n, handle(recordOf(k, v, m)))
		}
	})
	return out
}

// Context is a processor's access to its task. K and V are the types that it
// emits. It must be used only during the calls that the task makes.
type Context[K, V any] struct {
	state  processor
	next   flow[K, V]
	keys   serde.Traits[K]
	values serde.Traits[V]
}

// Task is a [Context] of any types. The methods of stores take it.
type Task interface{ processor() *processor }

type processor struct {
	task    *task.Task
	node    *plan.Node
	stores  map[Store]any
	time    int64 // of the record or timer in progress
	running bool
}

func (c *Context[K, V]) processor() *processor { return &c.state }

// misuse ends the task: no error policy helps against a mistake in the program.
func (p *processor) misuse(problem string) {
	task.Abort(fmt.Errorf("%s: processor %q: %s", p.node.Site, p.node.Name, problem))
}

// write returns the stamp of what the processor writes now.
func (p *processor) write() cache.Stamp {
	if !p.running {
		p.misuse("it can write and emit only for a record or a timer")
	}
	p.task.Changed()
	return cache.Stamp{Time: p.time}
}

// Emit passes a record to the next operators. If its Time is zero, it gets that of the record or timer in progress.
func (c *Context[K, V]) Emit(r Record[K, V]) {
	m := meta{c.state.write(), r.Null}
	m.Headers = slices.Clone(r.Headers)
	if !r.Time.IsZero() {
		m.Time = validTime(task.Processing, r.Time)
	}
	var zero Record[K, V]
	if !m.hasKey() || c.keys.IsNil(r.Key) {
		r.Key = zero.Key
		m = m.with(NullKey, true)
	}
	if !m.hasValue() || c.values.IsNil(r.Value) {
		r.Value = zero.Value
		m = m.with(NullValue, true)
	}
	c.next(r.Key, r.Value, m)
}

// Clock is the time that drives a timer.
type Clock int

const (
	// StreamTime advances only when records arrive. A timer fires after the task's
	// first record, and whenever a record passes a multiple of the interval.
	StreamTime = Clock(task.StreamTime)
	// WallClock is the time of the machine. A timer first fires one interval after it was set.
	WallClock = Clock(task.WallClock)
)

// Every calls f at an interval, between records, until stop is called. Intervals that were missed are skipped.
func (c *Context[K, V]) Every(interval time.Duration, clock Clock, f func(now time.Time) error) (stop func()) {
	p := &c.state
	if interval < time.Millisecond || f == nil || clock != StreamTime && clock != WallClock {
		p.misuse("Every needs an interval of at least 1ms, StreamTime or WallClock, and a function")
	}
	return p.task.Every(p.node, task.Clock(clock), interval.Milliseconds(), func(now int64) {
		p.time = now
		accepted(p.task, p.node, f(timeOf(now)))
	})
}

// OnClose calls f when the task ends or moves to another instance, to release
// what start has acquired. f must not use the context.
func (c *Context[K, V]) OnClose(f func()) {
	c.state.task.Register(task.Hooks{Node: c.state.node, Close: f})
}

// StreamTime returns the greatest record time that the task has seen, or the zero time before its first record.
func (c *Context[K, V]) StreamTime() time.Time {
	if at := c.state.task.StreamTime(); at >= 0 {
		return timeOf(at)
	}
	return time.Time{}
}

// Now returns the wall-clock time at which the task began its current batch of records. Tests control it.
func (c *Context[K, V]) Now() time.Time { return timeOf(c.state.task.Now()) }

// Origin returns the place of the input record in progress. Its Partition is always that of the task.
func (c *Context[K, V]) Origin() Origin { return c.state.task.Origin() }
