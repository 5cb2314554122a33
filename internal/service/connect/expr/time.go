// SPDX-License-Identifier: Apache-2.0

package expr

import (
	"cmp"
	"slices"
	"time"

	"gregor/internal/service/connect/convert/values"
)

// A unitRule gives what the number of a term counts if that is a time, and else 0. It is nil for a term
// that is never one. A field whose schema counts in another unit than milliseconds stays the number that
// it is, except where it meets a time of another unit.
type unitRule func(*Record) time.Duration

func inMillis(*Record) time.Duration { return time.Millisecond }

func (u unitRule) of(r *Record) time.Duration {
	if u == nil {
		return 0
	}
	return u(r)
}

func (p Path) unit(r *Record) time.Duration {
	if p.Variable == "timestamp" {
		return time.Millisecond
	}
	if r.KeySchema == nil && r.ValueSchema == nil {
		return 0
	}
	if s := p.schema(r.KeySchema, r.ValueSchema); values.IsTime(s) {
		return cmp.Or(values.Unit(s), time.Millisecond)
	}
	return 0
}

// unitOf returns the rule for the result of an operator: a time plus or minus a number is a time.
func unitOf(op string, left, right term) unitRule {
	if (op != "+" && op != "-" && op != "??") || (left.unit == nil && right.unit == nil) {
		return nil
	}
	return func(r *Record) time.Duration {
		a, b := left.unit.of(r), right.unit.of(r)
		if a != 0 && b != 0 && (op != "??" || a != b) {
			return 0
		}
		return cmp.Or(a, b)
	}
}

// inCommonUnit returns the operands of a comparison or a subtraction as terms that give milliseconds if
// both are times, in different units.
func inCommonUnit(op string, left, right term) (term, term) {
	if left.unit == nil || right.unit == nil || (op != "-" && !slices.Contains(operators[comparisons], op)) {
		return left, right
	}
	beside := func(t, other term) term {
		return inMillisIf(t, func(r *Record, unit time.Duration) bool {
			otherUnit := other.unit(r)
			return otherUnit != 0 && otherUnit != unit
		})
	}
	return beside(left, right), beside(right, left)
}

// inMillisIf returns a term that converts the time of t to milliseconds where needed holds.
func inMillisIf(t term, needed func(r *Record, unit time.Duration) bool) term {
	converted := t
	converted.eval = func(r *Record) (any, error) {
		v, err := t.eval(r)
		count, ok := values.Int(v)
		if !ok {
			return v, err
		}
		if unit := t.unit.of(r); unit != 0 && needed(r, unit) {
			return values.TimeAt(count, unit).UnixMilli(), err
		}
		return v, err
	}
	return converted
}
