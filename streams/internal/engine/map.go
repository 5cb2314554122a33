// SPDX-License-Identifier: Apache-2.0

package engine

import "gregor/streams/internal/task"

type (
	// Selector computes one key or value from a record.
	Selector func(k, v, result Ref)
	// Mapper computes a key and a value from a record.
	Mapper func(k, v, newKey, newValue Ref)
	// FlatMapper emits any number of results for a record, and none if it fails. It belongs to one task.
	FlatMapper func(k, v Ref, out Emitter) error
)

// Emitter takes the results of one record, one after the other.
type Emitter struct {
	// Key and Value are the places for a result. Key must not be written in an operator that keeps the keys.
	Key, Value Ref

	meta meta
	next flow
}

// Emit passes on what Key and Value hold now.
func (e *Emitter) Emit() { e.next(e.Key, e.Value, e.meta) }

// transform gives the results of a record to next. It belongs to one task.
type transform func(k, v Ref, m meta, next flow) error

// MapValues replaces each value, unless f fails.
func (s *Stream) MapValues(c *Call, value *Type, f func(k, v, result Ref) error) *Stream {
	return s.mapValues(c, value, func(t *task.Task) transform {
		result := value.Variable(t)
		return func(k, v Ref, m meta, next flow) error {
			err := f(k, v, result)
			if err == nil {
				next(k, result, m)
			}
			return err
		}
	})
}

// FlatMapValues replaces each record by one for each value that f emits.
func (s *Stream) FlatMapValues(c *Call, value *Type, f func(v Ref, out Emitter)) *Stream {
	return s.mapValues(c, value, func(t *task.Task) transform {
		result := value.Variable(t)
		return func(k, v Ref, m meta, next flow) error {
			f(v, Emitter{Key: k, Value: result, meta: m, next: next})
			return nil
		}
	})
}

func (s *Stream) mapValues(c *Call, value *Type, open func(*task.Task) transform) *Stream {
	out := s.sameKeys(c, value)
	hide := s.hidden()
	s.feedRetracting(c, out.node, func(t *task.Task) flow {
		pass := out.open(t)
		next := out.openValues(t)
		f := open(t)
		return func(k, v Ref, m meta) {
			switch {
			case m.null&hide == 0:
				accepted(t, out.node, f(k, v, m, next))
			case m.retracts():
				accepted(t, out.node, f(k, v, m, pass))
			default:
				pass(k, out.none, m)
			}
		}
	}, &out.retractions)
	return out
}

// Map replaces each key and value.
func (s *Stream) Map(c *Call, key, value *Type, f Mapper) *Stream {
	return s.mapKeys(c, key, value, func(t *task.Task) transform {
		newKey := key.Variable(t)
		newValue := value.Variable(t)
		return func(k, v Ref, m meta, next flow) error {
			f(k, v, newKey, newValue)
			next(newKey, newValue, m)
			return nil
		}
	}).retracting()
}

// SelectKey replaces each key.
func (s *Stream) SelectKey(c *Call, key *Type, f Selector) *Stream {
	return s.selectKey(c, key, f).retracting()
}

func (s *Stream) selectKey(c *Call, key *Type, f Selector) *Stream {
	out := s.mapKeys(c, key, s.value.Type, func(t *task.Task) transform {
		newKey := key.Variable(t)
		return func(k, v Ref, m meta, next flow) error {
			f(k, v, newKey)
			next(newKey, v, m)
			return nil
		}
	})
	out.value = s.value
	return out
}

// FlatMap replaces each record by any number of others. open is called once for each task.
func (s *Stream) FlatMap(c *Call, key, value *Type, open func() FlatMapper) *Stream {
	return s.mapKeys(c, key, value, func(t *task.Task) transform {
		f := open()
		newKey := key.Variable(t)
		newValue := value.Variable(t)
		return func(k, v Ref, m meta, next flow) error {
			return f(k, v, Emitter{Key: newKey, Value: newValue, meta: m, next: next})
		}
	}).retracting()
}

func (s *Stream) retracting() *Stream {
	s.retractions.request()
	return s
}

func (s *Stream) mapKeys(c *Call, key, value *Type, open func(*task.Task) transform) *Stream {
	out := newKeys(c, key, value)
	hide := s.hidden()
	s.feedRetracting(c, out.node, func(t *task.Task) flow {
		pass := out.open(t)
		f := open(t)
		next := func(k, v Ref, m meta) {
			m.null = m.null.with(NullKey, key.IsNil(k)).with(NullValue, m.retracts() || value.IsNil(v))
			pass(k, v, m)
		}
		return func(k, v Ref, m meta) {
			if m.null&hide == 0 || m.retracts() {
				accepted(t, out.node, f(k, v, m, next))
			} else {
				t.DropTombstone(out.node)
			}
		}
	}, &out.retractions)
	return out
}
