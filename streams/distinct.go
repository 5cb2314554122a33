// SPDX-License-Identifier: Apache-2.0

package streams

import "time"

// Distinct removes duplicates by key. The first record of a key is passed on, and further records
// of the key are dropped until stream time exceeds the first record's time plus within. Duplicates
// do not extend that period. Tombstones and records without a key are always passed on. The
// argument store names the state store that remembers the keys.
//
// Options: [Key], [Value], [InMemory].
func (s *Stream[K, V]) Distinct(store string, within time.Duration, o ...Option) *Stream[K, V] {
	return &Stream[K, V]{s.engine.Distinct(call(s.engine, "Distinct", o), store, within)}
}
