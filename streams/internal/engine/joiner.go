// SPDX-License-Identifier: Apache-2.0

package engine

import "gregor/streams/internal/task"

// JoinFunc computes the result of a pair. A side that is absent is nil.
type JoinFunc func(k, a, b, result Ref)

// Joiner is the function of an inner, left or outer join.
type Joiner struct {
	result              *Type
	join                JoinFunc
	keepLeft, keepRight bool // that side has a result without a partner
}

// InnerJoiner calls f only with both sides.
func InnerJoiner(result *Type, f JoinFunc) Joiner { return Joiner{result: result, join: f} }

// LeftJoiner also calls f without the right side.
func LeftJoiner(result *Type, f JoinFunc) Joiner {
	return Joiner{result: result, join: f, keepLeft: true}
}

// OuterJoiner also calls f with either side alone.
func OuterJoiner(result *Type, f JoinFunc) Joiner {
	return Joiner{result: result, join: f, keepLeft: true, keepRight: true}
}

// swapped returns the join as its right side sees it.
func swapped(j Joiner) Joiner {
	join := func(k, b, a, result Ref) { j.join(k, a, b, result) }
	return Joiner{result: j.result, join: join, keepLeft: j.keepRight, keepRight: j.keepLeft}
}

// records returns the function that joins a record with its partner, if it has one. Its next call overwrites the result.
func (j Joiner) records(t *task.Task) func(k, v, partner Ref, found bool) Ref {
	result := j.result.Variable(t)
	return func(k, v, partner Ref, found bool) Ref {
		j.join(k, v, optional(partner, found), result)
		return result
	}
}

// entries returns the function that joins the entries of two tables, and reports whether there is a result.
// Its next call overwrites the result.
func (j Joiner) entries(t *task.Task) func(k, a Ref, hasA bool, b Ref, hasB bool) (Ref, bool) {
	result := j.result.Variable(t)
	return func(k, a Ref, hasA bool, b Ref, hasB bool) (Ref, bool) {
		if (hasA && (hasB || j.keepLeft)) || (hasB && j.keepRight) {
			j.join(k, optional(a, hasA), optional(b, hasB), result)
			return result, !j.result.IsNil(result)
		}
		return nil, false
	}
}

func optional(v Ref, present bool) Ref {
	if !present {
		return nil
	}
	return v
}
