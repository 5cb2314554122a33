// SPDX-License-Identifier: Apache-2.0

package streams

import (
	"time"

	"gregor/streams/internal/engine"
	"gregor/streams/internal/task"
)

// Process adds a custom processor to a stream, and returns the stream of the records that the
// processor emits with [Context.Emit].
//
// start is called once for each task, and returns the function that handles each record, including
// records with a null key or value. Variables declared in start belong to that task, and only
// stores outlive the task. start itself may read stores and set timers, but must not write to
// stores or emit records.
//
// The processor can use the listed stores. If any listed store is not a global table, a stream
// whose keys were changed first passes through the topic <app>-<name>-repartition.
func Process[K, V, K2, V2 any](
	s *Stream[K, V], name string, start func(*Context[K2, V2]) func(Record[K, V]) error, stores ...Store,
) *Stream[K2, V2] {
	c := call(s.engine, "Process", nil, start)
	return &Stream[K2, V2]{s.engine.Process(c, typeOf[K2](), typeOf[V2](), name, starter(start), engineStores(stores))}
}

// ProcessValues adds a custom processor whose results need no repartitioning. The processor must
// emit only keys that its task has received. start is called once for each task, and returns the
// function that handles each record. [Process] describes the rules for start and for the stores.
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

// Context lets a processor emit records, set timers and use the stores of its task. K and V are the
// types of the emitted keys and values. Use a Context only within the functions that its task
// calls.
type Context[K, V any] struct{ engine *engine.Processor }

// Task tells the methods of a store which task's entries to use. Pass the processor's [Context],
// which implements Task.
type Task interface{ processor() *engine.Processor }

func (c *Context[K, V]) processor() *engine.Processor { return c.engine }

// Emit passes a record to the next operators. If r.Time is zero, the record gets the time of the
// input record or timer in progress.
//
// A downstream function in the same task may keep the Context, and call Emit to feed records back.
// Such a record passes through the operators at once or, if a window, join or buffer is being
// updated, right after that update. The task ends with an error if a record comes back more than
// 10,000 times in a row.
func (c *Context[K, V]) Emit(r Record[K, V]) {
	c.engine.Emit(r.Time, r.Headers, engine.Null(r.Null), func(k, v ref) {
		*k.(*K) = r.Key
		*v.(*V) = r.Value
	})
}

// Clock selects the time that drives a timer of [Context.Every]: [StreamTime] or [WallClock].
type Clock int

const (
	// StreamTime is the clock that follows the times of a task's records, and so advances only when
	// records arrive. A timer on this clock fires after the task's first record, and whenever
	// stream time passes a multiple of the interval.
	StreamTime = Clock(task.StreamTime)
	// WallClock is the clock of the machine. A timer on this clock first fires one interval after
	// the timer was set.
	WallClock = Clock(task.WallClock)
)

// Every sets a timer that calls f once in each interval of the given clock, until stop is called.
// The task calls f between records, and skips intervals that were missed.
func (c *Context[K, V]) Every(interval time.Duration, clock Clock, f func(now time.Time) error) (stop func()) {
	return c.engine.Every(interval, task.Clock(clock), f)
}

// OnClose registers f to be called when the task ends or moves to another instance. Use f to
// release the processor's resources. f must not use the Context.
func (c *Context[K, V]) OnClose(f func()) { c.engine.OnClose(f) }

// StreamTime returns the greatest record time that the task has seen, or the zero time before its first record.
func (c *Context[K, V]) StreamTime() time.Time { return c.engine.StreamTime() }

// Now returns the wall-clock time at which the task began its current batch of records. With
// package streamstest, the test controls this time.
func (c *Context[K, V]) Now() time.Time { return c.engine.Now() }

// Origin returns the topic, partition and offset of the input record in progress. While a timer
// runs, the topic is empty and the offset is -1. The partition is always the task's partition.
func (c *Context[K, V]) Origin() Origin { return c.engine.Origin() }
