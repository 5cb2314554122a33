// SPDX-License-Identifier: Apache-2.0

package streams

import (
	"time"

	"gregor/streams/internal/engine"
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
	c := call(s.engine, "Process", nil, start)
	return &Stream[K2, V2]{s.engine.Process(c, typeOf[K2](), typeOf[V2](), name, starter(start), engineStores(stores))}
}

// ProcessValues is [Process] for a processor that emits only keys that its task
// has received, so that its results need no repartition.
func ProcessValues[K, V, W any](
	s *Stream[K, V], name string, start func(*Context[K, W]) func(Record[K, V]) error, stores ...Store,
) *Stream[K, W] {
	c := call(s.engine, "ProcessValues", nil, start)
	return &Stream[K, W]{s.engine.ProcessValues(c, typeOf[W](), name, starter(start), engineStores(stores))}
}

func starter[K, V, K2, V2 any](start func(*Context[K2, V2]) func(Record[K, V]) error) engine.Starter {
	return func(p *engine.Processor) func(engine.Record) error {
		handle := start(&Context[K2, V2]{p})
		if handle == nil {
			return nil
		}
		return func(r engine.Record) error { return handle(recordOf[K, V](r)) }
	}
}

// Context is a processor's access to its task. K and V are the types that it
// emits. It must be used only during the calls that the task makes.
type Context[K, V any] struct{ engine *engine.Processor }

// Task is a [Context] of any types. The methods of stores take it.
type Task interface{ processor() *engine.Processor }

func (c *Context[K, V]) processor() *engine.Processor { return c.engine }

// Emit passes a record to the next operators. If its Time is zero, it gets that of the record or timer in progress.
//
// A later function of the task may keep the context, and feed records back with it. They pass
// the operators at once or, while a window, join or buffer is being updated, right after that.
// The task ends with an error if a record comes back more than 10,000 times in a row.
func (c *Context[K, V]) Emit(r Record[K, V]) {
	c.engine.Emit(r.Time, r.Headers, engine.Null(r.Null), func(k, v ref) {
		*k.(*K) = r.Key
		*v.(*V) = r.Value
	})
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
	return c.engine.Every(interval, task.Clock(clock), f)
}

// OnClose calls f when the task ends or moves to another instance, to release
// what start has acquired. f must not use the context.
func (c *Context[K, V]) OnClose(f func()) { c.engine.OnClose(f) }

// StreamTime returns the greatest record time that the task has seen, or the zero time before its first record.
func (c *Context[K, V]) StreamTime() time.Time { return c.engine.StreamTime() }

// Now returns the wall-clock time at which the task began its current batch of records. Tests control it.
func (c *Context[K, V]) Now() time.Time { return c.engine.Now() }

// Origin returns the place of the input record in progress. Its Partition is always that of the task.
func (c *Context[K, V]) Origin() Origin { return c.engine.Origin() }
