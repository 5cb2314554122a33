// SPDX-License-Identifier: Apache-2.0

package streams

import "gregor/streams/internal/engine"

// Store is state that can be passed to [Process] or [ProcessValues]. A processor can read and write
// a [KeyValueStore] or a [WindowStore], and can read a [Table] or a [Global]. Except for a global
// table, each task has its own part of a store, and processors that share a store run in the same
// tasks.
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

// Queryable is state that [Query] can read from outside the topology: a [Table] with a store, a
// [Global], a [KeyValueStore] or a [WindowStore].
type Queryable[K, V any] interface {
	Store
	// queried is never called. It lets the compiler infer and check K and V.
	queried(K, V)
}
