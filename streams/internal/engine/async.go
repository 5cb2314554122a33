// SPDX-License-Identifier: Apache-2.0

package engine

import (
	"context"

	"gregor/streams/internal/operator"
	"gregor/streams/internal/task"
)

// MapAsync replaces each value, with up to inFlight concurrent calls of f in each task.
func (s *Stream) MapAsync(c *Call, value *Type, inFlight int, f func(ctx context.Context, v, result Ref) error) *Stream {
	if inFlight < 1 {
		c.failf("inFlight is %d, and must be at least 1", inFlight)
	}

	out := s.sameKeys(c, value)
	out.node.Async = true
	hide := s.hidden()
	s.feed(c, out.node, func(t *task.Task) flow {
		calls := operator.NewAsync(t, out.node, inFlight)
		// Feedback that started a call would finish later ones, whose results would overtake the one in progress.
		pass := guardUpdates(t, out.node, out.open(t))
		next := guardUpdates(t, out.node, out.openValues(t))
		return func(k, v Ref, m meta) {
			// A call outlives the loan of k and v, after which the program may change them.
			key := s.key.Detached(k)
			if m.null&hide != 0 {
				calls.Start(func(context.Context) error { return nil }, func(error) { pass(key, out.none, m) })
				return
			}

			argument := s.value.Detached(v)
			result := value.New()
			calls.Start(func(ctx context.Context) error { return f(ctx, argument, result) }, func(err error) {
				if accepted(t, out.node, err) {
					next(key, result, m)
				}
			})
		}
	})
	return out
}
