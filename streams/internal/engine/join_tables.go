// SPDX-License-Identifier: Apache-2.0

package engine

import (
	"gregor/streams/internal/cache"
	"gregor/streams/internal/plan"
	"gregor/streams/internal/task"
)

// JoinTables joins the entries with the same key.
func JoinTables(c *Call, left *Table, right *Table, j Joiner) *Table {
	out := newTable(c, serdes{left.key, c.serdeOf(j.result)})
	out.node.Order = plan.NeverMatters
	out.repeats = true
	out.upstream = []func(){left.requestOld, right.requestOld}
	out.windows = left.windows
	if right.windows.Delay() > left.windows.Delay() {
		out.windows = right.windows
	}

	out.reader = func(t *task.Task) lookup {
		getLeft := left.reader(t)
		getRight := right.reader(t)
		join := j.entries(t)
		return func(k Ref, asOf int64) (Ref, int64, bool) {
			if asOf != cache.Emitted {
				asOf = cache.Latest
			} // The result is not versioned.
			a, timeA, hasA := getLeft(k, asOf)
			b, timeB, hasB := getRight(k, asOf)
			result, ok := join(k, a, hasA, b, hasB)
			if !ok {
				return result, -1, false
			}
			return result, max(timeA, timeB), true
		}
	}

	results := out.results(c)
	joinTableSide(c, left, right, j, out, results)
	joinTableSide(c, right, left, swapped(j), out, results)
	return out
}

// joinTableSide follows Java's KTableKTableInnerJoin and its left, right and outer variants.
//
// Differs from Kafka: the old result is computed from what the other side has
// emitted. Otherwise a result would remain if both caches delete its key in one commit.
func joinTableSide(c *Call, in *Table, other *Table, j Joiner, out *Table, results func(*task.Task) changeFlow) {
	other.readBy(c, out.node)
	if j.keepLeft {
		in.requestOld()
	}
	in.feedLatest(c, out.node, func(t *task.Task) changeFlow {
		next := results(t)
		get := other.reader(t)
		getOld := other.reader(t)
		join := j.entries(t)
		joinOld := j.entries(t)
		return func(k Ref, ch cache.Change, m meta) {
			b, at, hasB := get(k, cache.Latest)
			oldB, hadB := b, hasB
			if !hasB || out.computesOld() {
				oldB, _, hadB = getOld(k, cache.Emitted)
			}
			if alone := j.keepLeft && (ch.HasNew || ch.HasOld); !hasB && !hadB && !alone {
				return
			}

			var result cache.Change
			result.New, result.HasNew = join(k, ch.New, ch.HasNew, b, hasB)
			if out.computesOld() {
				result.Old, result.HasOld = joinOld(k, ch.Old, ch.HasOld, oldB, hadB)
			}
			m.Time = max(m.Time, at)
			next(k, result, m)
		}
	})
}
