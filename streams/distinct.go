// SPDX-License-Identifier: Apache-2.0

package streams

import "time"

// Distinct passes on the first record of each key, and drops the key's further
// records until stream time is more than within past it. Duplicates do not
// extend that time. Tombstones and records without a key are passed on.
//
// Options: [Key], [Value], [InMemory].
func (s *Stream[K, V]) Distinct(store string, within time.Duration, o ...Option) *Stream[K, V] {
	return &Stream[K, V]{s.engine.Distinct(call(s.engine, "Distinct", o), store, within)}
}
