// SPDX-License-Identifier: Apache-2.0

package streams

import (
	"context"

	"gregor/streams/internal/operator"
	"gregor/streams/internal/task"
)

// MapAsync is [TryMapValues] for slow calls: each task runs up to inFlight of
// them at once, and passes on the results in the order of the records.
//
// A commit waits for the calls in flight, so f needs a timeout of its own. Its
// context ends when the task is closed. After a crash a call may be repeated,
// even with exactly-once processing.
func MapAsync[K, V, W any](s *Stream[K, V], inFlight int, f func(context.Context, V) (W, error)) *Stream[K, W] {
	c := s.topology.call("MapAsync", nil, f)
	if inFlight < 1 {
		c.failf("inFlight is %d, and must be at least 1", inFlight)
	}
	out, hide := sameKeys[W](c, s), hidden[V]()
	out.node.Async = true
	s.feed(c, out.node, func(t *task.Task) flow[K, V] {
		calls := operator.NewAsync(t, out.node, inFlight)
		pass := out.open(t)
		next := out.openValues(t)
		return func(k K, v V, m meta) {
			var w W
			if m.null&hide != 0 {
				calls.Start(func(context.Context) error { return nil }, func(error) { pass(k, w, m) })
				return
			}
			calls.Start(func(ctx context.Context) (err error) {
				w, err = f(ctx, v)
				return err
			}, func(err error) {
				if accepted(t, out.node, err) {
					next(k, w, m)
				}
			})
		}
	})
	return out
}
