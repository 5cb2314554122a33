// SPDX-License-Identifier: Apache-2.0

package engine

import (
	"slices"

	"gregor/streams/internal/plan"
	"gregor/streams/internal/task"
)

// Stream is a sequence of independent records.
type Stream struct {
	*port[Ref]
	serdes
	rekeyed bool // records may be in another partition than their key's
}

// newStream returns a new output of the operator n.
func newStream(c *Call, n *plan.Node, s serdes, rekeyed bool) *Stream {
	return &Stream{&port[Ref]{topology: c.topology, node: n, none: s.value.Zero}, s, rekeyed}
}

// sameRecords adds an operator that passes on records of s.
func (s *Stream) sameRecords(c *Call) *Stream { return newStream(c, c.node(), s.serdes, s.rekeyed) }

// withOptions returns s with the serdes of the options Key and Value.
func (s *Stream) withOptions(c *Call) *Stream {
	return &Stream{s.port, s.with(c), s.rekeyed}
}

// sameKeys adds an operator that makes new values for the keys of s.
func (s *Stream) sameKeys(c *Call, value *Type) *Stream {
	return newStream(c, c.node(), serdes{s.key, c.serdeOf(value)}, s.rekeyed)
}

// newKeys adds an operator that makes new keys and values.
func newKeys(c *Call, key, value *Type) *Stream {
	return newStream(c, c.node(), c.serdesOf(key, value), true)
}

// hidden returns NullValue if the program's functions cannot be given a tombstone of s.
func (s *Stream) hidden() Null {
	if s.value.Pointer {
		return 0
	}
	return NullValue
}

// feedRetracting is feed for an operator that handles retractions if one of its outputs is asked for them.
func (s *Stream) feedRetracting(c *Call, n *plan.Node, open func(*task.Task) flow, outputs ...*retractions) {
	if s.value.Pointer {
		outputs = nil // Functions of pointers receive tombstones themselves.
	}
	s.feed(c, n, open, outputs...)
}

// openValues is open for an operator that makes new values, of which nil pointers are null.
func (s *Stream) openValues(t *task.Task) flow {
	next := s.open(t)
	values := s.value
	return func(k, v Ref, m meta) { next(k, v, m.with(NullValue, values.IsNil(v))) }
}

// Filter passes on the records for which keep returns true.
func (s *Stream) Filter(c *Call, keep func(k, v Ref) bool) *Stream { return s.filter(c, keep, keep) }

// Peek calls f for each record and passes it on.
func (s *Stream) Peek(c *Call, f func(Ref, Ref)) *Stream {
	return s.filter(c, func(k, v Ref) bool {
		f(k, v)
		return true
	}, nil)
}

// filter asks kept, unless it is nil, whether the value of a retraction had been passed on.
func (s *Stream) filter(c *Call, keep, kept func(Ref, Ref) bool) *Stream {
	out := s.sameRecords(c)
	hide := s.hidden()
	s.feedRetracting(c, out.node, func(t *task.Task) flow {
		next := out.open(t)
		return func(k, v Ref, m meta) {
			if m.retracts() && kept != nil && !kept(k, v) {
				next(k, s.none, m.plain())
			} else if m.null&hide != 0 || keep(k, v) {
				next(k, v, m)
			}
		}
	}, &out.retractions)
	return out
}

// Branch divides the stream by a condition.
func (s *Stream) Branch(c *Call, is func(Ref, Ref) bool) (yes, rest *Stream) {
	yes = s.sameRecords(c)
	rest = newStream(c, yes.node, s.serdes, s.rekeyed)
	hide := s.hidden()
	s.feedRetracting(c, yes.node, func(t *task.Task) flow {
		toYes := s.withoutRetractions(yes.open(t), &yes.retractions)
		toRest := s.withoutRetractions(rest.open(t), &rest.retractions)
		return func(k, v Ref, m meta) {
			switch {
			case m.retracts() && is(k, v):
				toYes(k, v, m)
				toRest(k, s.none, m.plain())
			case m.retracts():
				toYes(k, s.none, m.plain())
				toRest(k, v, m)
			case m.null&hide != 0:
				toYes(k, v, m)
				toRest(k, v, m)
			case is(k, v):
				toYes(k, v, m)
			default:
				toRest(k, v, m)
			}
		}
	}, &yes.retractions, &rest.retractions)
	return yes, rest
}

// Merge returns the records of all inputs, with the serdes of the first.
func Merge(c *Call, inputs []*Stream) *Stream {
	out := inputs[0].sameRecords(c)
	for i, in := range inputs {
		if slices.Index(inputs, in) == i {
			out.rekeyed = out.rekeyed || in.rekeyed
			in.feedRetracting(c, out.node, out.open, &out.retractions)
		}
	}
	return out
}
