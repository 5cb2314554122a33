// SPDX-License-Identifier: Apache-2.0

package streams

import "context"

// MapAsync replaces each value by the result of a slow function, such as a request to another
// service. Each task runs up to inFlight calls of f at once, and passes on the results in the order
// of the records. f may fail, or return [Skip] to drop the record.
//
// A commit waits for the calls in flight, so f needs a timeout of its own. The context of f ends
// when the task is closed. After a crash a call may be repeated, even with exactly-once processing.
//
// f gets a copy of the value, including slices, maps and the targets of pointers, so the program
// may go on changing the original. These parts are not copied: errors; structs that contain a lock,
// a channel or a function; and pointers and interfaces in unexported fields.
func MapAsync[K, V, W any](s *Stream[K, V], inFlight int, f func(context.Context, V) (W, error)) *Stream[K, W] {
	c := call(s.engine, "MapAsync", nil, f)
	return &Stream[K, W]{s.engine.MapAsync(c, typeOf[W](), inFlight, func(ctx context.Context, v, result ref) (err error) {
		*result.(*W), err = f(ctx, *v.(*V))
		return err
	})}
}
