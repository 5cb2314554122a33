// SPDX-License-Identifier: Apache-2.0

package operator

import (
	"bytes"
	"fmt"
	"maps"
	"slices"

	"github.com/google/btree"

	"gregor/streams/internal/cache"
	"gregor/streams/internal/format"
	"gregor/streams/internal/plan"
	"gregor/streams/internal/task"
)

// SuppressSpec defines a suppression.
type SuppressSpec struct {
	Node       *plan.Node
	Store      *plan.Store
	Wait       int64
	MaxRecords int   // 0 is no limit
	MaxBytes   int64 // 0 is no limit
	EmitEarly  bool
}

// Suppressor holds back the updates of a table in memory (KTableSuppressProcessorSupplier).
type Suppressor struct {
	*SuppressSpec
	Emit func(key []byte, b *format.Buffered)

	task       *task.Task
	state      *task.State
	streamTime *int64
	held       map[string]*format.Buffered
	queue      *btree.BTreeG[queued]
	dirty      map[string]bool
	size       int64
}

// Open loads the buffer of a task.
func (spec *SuppressSpec) Open(t *task.Task) *Suppressor {
	s := &Suppressor{SuppressSpec: spec, task: t, state: t.State(spec.Store), streamTime: t.Mark(spec.Store.Name + "/t"),
		held: map[string]*format.Buffered{}, queue: newQueue(), dirty: map[string]bool{}}
	for e := range s.state.Range(nil, nil) {
		b, err := format.ParseBuffered(e.Value)
		s.state.Check(err)
		s.hold(string(e.Key), &b)
	}
	t.Register(task.Hooks{Node: spec.Node, Flush: s.flush})
	return s
}

// Held returns the waiting update of a key, or nil.
func (s *Suppressor) Held(key []byte) *format.Buffered { return s.held[string(key)] }

func (s *Suppressor) hold(key string, b *format.Buffered) {
	if earlier := s.held[key]; earlier != nil {
		b.Prior, b.Since = earlier.Prior, earlier.Since
		s.size -= earlier.Size()
	} else {
		s.queue.ReplaceOrInsert(queued{time: b.Since, key: key})
		s.size += int64(len(key))
	}
	s.held[key] = b
	s.size += b.Size()
}

func buffered(t *task.Task, value []byte, s cache.Stamp) *format.Buffered {
	o, headers := t.Origin(), slices.Clone(s.Headers)
	for i, h := range headers {
		headers[i].Value = bytes.Clone(h.Value)
	} // Otherwise they would keep a whole fetch in memory.
	return &format.Buffered{
		Time: s.Time, Headers: headers, Topic: o.Topic, Partition: o.Partition, Offset: o.Offset, New: bytes.Clone(value),
	}
}

func resumed(key []byte, b *format.Buffered) task.Current {
	return task.Current{Topic: b.Topic, Record: task.Record{Key: key, Value: b.New, Headers: b.Headers, Time: b.Time, Offset: b.Offset}}
}

// Add holds an update whose wait begins at since, and emits what is due.
func (s *Suppressor) Add(key, newValue, oldValue []byte, since int64, stamp cache.Stamp) {
	s.task.Changed()
	*s.streamTime = max(*s.streamTime, stamp.Time)
	b := buffered(s.task, newValue, stamp)
	b.Old = bytes.Clone(oldValue)
	b.Since = since
	b.Prior = b.Old
	s.hold(string(key), b)
	s.dirty[string(key)] = true
	for next, ok := s.queue.Min(); ok && (next.time <= *s.streamTime-s.Wait || s.EmitEarly && s.isFull()); next, ok = s.queue.Min() {
		key, b := []byte(next.key), s.held[next.key]
		s.task.Resume(s.Node, resumed(key, b), func() { s.Emit(key, b) })
		s.queue.DeleteMin()
		delete(s.held, next.key)
		s.dirty[next.key] = true
		s.size -= int64(len(key)) + b.Size()
	}
	if s.isFull() {
		task.Abort(fmt.Errorf("%s: the buffer %q is full with %d records and %d bytes: raise the limits of AtMost", s.Node.Site, s.Store.Name, len(s.held), s.size))
	}
}

func (s *Suppressor) isFull() bool {
	return s.MaxRecords > 0 && len(s.held) > s.MaxRecords || s.MaxBytes > 0 && s.size > s.MaxBytes
}

func (s *Suppressor) flush() {
	for _, key := range slices.Sorted(maps.Keys(s.dirty)) {
		if b := s.held[key]; b != nil {
			s.state.Put([]byte(key), b.Append(nil), s.task.Now(), format.BufferedHeaders...)
		} else {
			s.state.Put([]byte(key), nil, s.task.Now())
		}
	}
	clear(s.dirty)
}
