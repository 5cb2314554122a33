// SPDX-License-Identifier: Apache-2.0

package streams

import "gregor/streams/internal/engine"

// Store is state that a processor can use: a [KeyValueStore], a [WindowStore],
// or, for reading, a [Table] or a [Global]. Each task has its own part of it.
// Processors that share a store run in the same tasks.
type Store interface {
	// store returns nil for a nil pointer.
	store() engine.Store
}

func engineStore(s Store) engine.Store {
	if s == nil {
		return nil
	}
	return s.store()
}

// Queryable is state that can be read from outside the topology: a [Table]
// with a store, a [Global], a [KeyValueStore] or a [WindowStore].
type Queryable[K, V any] interface {
	Store
	// queried is never called. It lets the compiler infer and check K and V.
	queried(K, V)
}
