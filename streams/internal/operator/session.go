// SPDX-License-Identifier: Apache-2.0

package operator

import (
	"math"
	"slices"

	"gregor/streams/internal/format"
)

// addSession follows KStreamSessionWindowAggregate. The time of a session's entry is its end.
func (a *Aggregation) addSession(closeTime int64) (late bool) {
	at, gap := a.stamp.Time, a.Windows.Size
	near := slices.DeleteFunc(a.windows(at-gap, math.MaxInt64), func(w window) bool { return w.start > at+gap })
	start, end := at, at
	for _, w := range near {
		start = min(start, w.start)
		end = max(end, w.Time)
	}
	if end < closeTime {
		return true
	}
	outcome := Unchanged
	a.try(func() {
		a.Cache.Type().Clear(a.work)
		for i, w := range near {
			if i == 0 {
				a.Cache.Value(w.Entry, a.work)
			} else {
				a.Cache.Value(w.Entry, a.other)
				a.Merge(a.work, a.other)
			}
		}
		outcome = a.Fold(a.work, len(near) > 0)
	})
	if outcome == Unchanged {
		return false
	}
	if start < end {
		for _, w := range near {
			a.Cache.Delete(w.Entry, w.Time, a.stamp)
			if a.Closer != nil {
				a.Closer.remove(w.key)
			}
		}
	}
	key := format.AppendInt64(a.windowKey(end), start)
	a.try(func() { a.save(key, a.Cache.Entry(key), outcome, end) })
	return false
}
