// SPDX-License-Identifier: Apache-2.0

package streams

import "context"

// MapAsync is [TryMapValues] for slow calls: each task runs up to inFlight of
// them at once, and passes on the results in the order of the records.
//
// A commit waits for the calls in flight, so f needs a timeout of its own. Its
// context ends when the task is closed. After a crash a call may be repeated,
// even with exactly-once processing.
//
// f gets a copy of the value, with its slices, maps and the targets of its pointers, so
// the program may go on changing the original. Errors, structs with a lock, a channel or
// a function, and the pointers and interfaces in unexported fields are not copied.
func MapAsync[K, V, W any](s *Stream[K, V], inFlight int, f func(context.Context, V) (W, error)) *Stream[K, W] {
	c := call(s.engine, "MapAsync", nil, f)
	return &Stream[K, W]{s.engine.MapAsync(c, typeOf[W](), inFlight, func(ctx context.Context, v, result ref) (err error) {
		*result.(*W), err = f(ctx, *v.(*V))
		return err
	})}
}
