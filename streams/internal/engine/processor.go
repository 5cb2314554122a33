// SPDX-License-Identifier: Apache-2.0

package engine

import (
	"bytes"
	"fmt"
	"math"
	"reflect"
	"slices"
	"time"

	"gregor/streams/internal/cache"
	"gregor/streams/internal/plan"
	"gregor/streams/internal/task"
)

// Starter is called once for each task, and returns the function for each record.
type Starter func(*Processor) func(Record) error

// Process adds a processor that makes new keys.
func (s *Stream) Process(c *Call, key, value *Type, name string, start Starter, stores []Store) *Stream {
	s = s.forStores(c, name, stores)
	return process(c, s, newKeys(c, key, value), name, start, stores)
}

// ProcessValues adds a processor whose results need no repartition.
func (s *Stream) ProcessValues(c *Call, value *Type, name string, start Starter, stores []Store) *Stream {
	s = s.forStores(c, name, stores)
	return process(c, s, s.sameKeys(c, value), name, start, stores)
}

// Differs from Kafka: Java does not repartition here, and silently spreads the state of a key over tasks.
func (s *Stream) forStores(c *Call, name string, stores []Store) *Stream {
	for _, st := range stores {
		if _, global := st.(*Global); !global {
			return s.byKey(c, name, 0)
		}
	}
	return s
}

func process(c *Call, s, out *Stream, name string, start Starter, stores []Store) *Stream {
	n := out.node
	n.Name = name
	n.Reentrant = true
	n.Order = plan.AlwaysMatters // Even without a store, a processor has variables, timers and stream time.
	s.topology.keepNullKeys(s.node)
	c.checkName("processor", name)
	c.claim("processor", name, "choose another name")

	openers := map[Store]func(*task.Task) *Handle{}
	for _, st := range stores {
		if st == nil || reflect.ValueOf(st).IsNil() {
			c.failf("a store is nil")
		} else {
			openers[st] = st.connect(c, n)
		}
	}

	s.feed(c, n, func(t *task.Task) flow {
		p := newProcessor(t, out)
		for _, st := range stores {
			p.stores[st] = openers[st](t)
		}
		handle := start(p)
		if handle == nil {
			p.misuse("start returned no function")
		}

		p.running = true
		return func(k, v Ref, m meta) {
			p.run(m.Time, func() error { return handle(recordOf(k, v, m)) })
		}
	})
	return out
}

// Processor is a program's own operator in one task.
type Processor struct {
	task    *task.Task
	node    *plan.Node
	stores  map[Store]*Handle
	time    int64 // of the record or timer in progress, or notRunning
	running bool
	turn    *turn

	out  *Stream
	next flow
	// key and value hold the record that is being emitted.
	key, value Ref
}

// notRunning is the time of a processor whose function is not in progress.
const notRunning = math.MinInt64

func newProcessor(t *task.Task, out *Stream) *Processor {
	return &Processor{
		task:   t,
		node:   out.node,
		time:   notRunning,
		stores: map[Store]*Handle{},
		turn:   turnOf(t),
		out:    out,
		next:   out.open(t),
		key:    out.key.Variable(t),
		value:  out.value.Variable(t),
	}
}

// run calls the program's function for a record or a timer.
func (p *Processor) run(at int64, f func() error) {
	previous := p.turn.give(p)
	outerTime := p.time
	defer func() { p.turn.of, p.time = previous, outerTime }()

	p.time = at
	accepted(p.task, p.node, f())
}

// misuse ends the task: no error policy helps against a mistake in the program.
func (p *Processor) misuse(problem string) {
	task.Abort(fmt.Errorf("%s: processor %q: %s", p.node.Site, p.node.Name, problem))
}

// write returns the stamp of what the processor writes now.
func (p *Processor) write() cache.Stamp {
	if !p.running {
		p.misuse("it can write and emit only for a record or a timer")
	}
	p.task.Changed()
	if p.turn.of != p {
		p.task.FedBack()
	}

	switch {
	case p.time != notRunning:
		return cache.Stamp{Time: p.time}
	case p.turn.of != nil:
		return cache.Stamp{Time: p.turn.of.time}
	}
	return cache.Stamp{Time: p.turn.time}
}

// Emit passes a record to the next operators. fill writes its key and value.
func (p *Processor) Emit(at time.Time, headers []task.Header, null Null, fill func(k, v Ref)) {
	m := meta{p.write(), null}
	m.Headers = slices.Clone(headers)
	for i := range m.Headers {
		m.Headers[i].Value = bytes.Clone(m.Headers[i].Value) // Caches and asynchronous calls keep headers.
	}
	if !at.IsZero() {
		m.Time = validTime(task.Processing, at)
	}

	if p.turn.of == p {
		p.emit(m, fill)
	} else {
		p.feedBack(m, fill)
	}
}

func (p *Processor) emit(m meta, fill func(k, v Ref)) {
	previous := p.turn.give(nil)
	defer p.turn.give(previous)

	fill(p.key, p.value)
	if !m.hasKey() || p.out.key.IsNil(p.key) {
		p.out.key.Clear(p.key)
		m.null |= NullKey
	}
	if !m.hasValue() || p.out.value.IsNil(p.value) {
		p.out.value.Clear(p.value)
		m.null |= NullValue
	}
	p.next(p.key, p.value, m)
}

// Every calls f at an interval, between records, until stop is called. Intervals that were missed are skipped.
func (p *Processor) Every(interval time.Duration, clock task.Clock, f func(now time.Time) error) (stop func()) {
	if interval < time.Millisecond || f == nil || (clock != task.StreamTime && clock != task.WallClock) {
		p.misuse("Every needs an interval of at least 1ms, StreamTime or WallClock, and a function")
	}
	return p.task.Every(p.node, clock, interval.Milliseconds(), func(now int64) {
		p.run(now, func() error { return f(timeOf(now)) })
	})
}

// OnClose calls f when the task ends or moves to another instance, to release
// what start has acquired. f must not use the context.
func (p *Processor) OnClose(f func()) {
	p.task.Register(task.Hooks{Node: p.node, Close: f})
}

// StreamTime returns the greatest record time that the task has seen, or the zero time before its first record.
func (p *Processor) StreamTime() time.Time {
	if at := p.task.StreamTime(); at >= 0 {
		return timeOf(at)
	}
	return time.Time{}
}

// Now returns the wall-clock time at which the task began its current batch of records. Tests control it.
func (p *Processor) Now() time.Time { return timeOf(p.task.Now()) }

// Origin returns the place of the input record in progress. Its Partition is always that of the task.
func (p *Processor) Origin() task.Origin { return p.task.Origin() }
