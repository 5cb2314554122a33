// SPDX-License-Identifier: Apache-2.0

package streams

import (
	"context"
	"iter"
	"net/http"
	"time"

	"gregor/streams/internal/engine"
	"gregor/streams/internal/query"
)

// ErrUnavailable is wrapped by the error of a query that no instance could answer within 10 s.
var ErrUnavailable = query.ErrUnavailable

// View reads the committed state of a table or store, from whichever instance
// has it. Other instances need [Config.Listen] for that. It is safe for concurrent use.
type View[K, V any] struct{ engine engine.View }

// Query returns a view. If the application has no such store, its methods say so.
func Query[K, V any](a *App, q Queryable[K, V]) View[K, V] {
	return View[K, V]{a.topology.engine.Query(a.instance, q.store())}
}

// Stale returns a view that also reads standbys that were up to date within the last limit.
func (v View[K, V]) Stale(limit time.Duration) View[K, V] {
	v.engine.Stale = limit
	return v
}

// Get returns the value of a key. It looks in the partition that Kafka's default partitioner gives the key.
func (v View[K, V]) Get(ctx context.Context, k K) (value V, ok bool, err error) {
	ok, err = v.engine.Get(ctx, &k, &value)
	return value, ok, err
}

// All visits all entries, partition by partition. It is not a snapshot. An error ends the sequence.
func (v View[K, V]) All(ctx context.Context) iter.Seq2[Record[K, V], error] {
	return records[K, V](v.engine.All(ctx))
}

// Range is [View.All] for the keys from first to last, inclusive, in the order of their bytes. By
// those, negative numbers come after positive ones. Each partition of a table without windows
// is visited in that order.
//
// For a [Windowed] key, Key and Start are bounded separately, as in [WindowsOf].
func (v View[K, V]) Range(ctx context.Context, first, last K) iter.Seq2[Record[K, V], error] {
	return records[K, V](v.engine.Range(ctx, &first, &last))
}

// WindowsOf visits the windows of a key that start between two times, inclusive, or its sessions
// that overlap with them, oldest first. A zero time is no bound.
func WindowsOf[K, V any](
	ctx context.Context, v View[Windowed[K], V], key K, from, to time.Time,
) iter.Seq2[Record[Windowed[K], V], error] {
	v.engine = v.engine.RequireWindows()
	return v.Range(ctx, Windowed[K]{Key: key, Start: from}, Windowed[K]{Key: key, Start: to})
}

func records[K, V any](found iter.Seq2[engine.Record, error]) iter.Seq2[Record[K, V], error] {
	return func(yield func(Record[K, V], error) bool) {
		found(func(r engine.Record, err error) bool {
			if r.Key == nil {
				return yield(Record[K, V]{}, err)
			}
			return yield(recordOf[K, V](r), err)
		})
	}
}

// ServeHTTP answers with the value of the path value "key", as JSON. A key that
// is not a string is written as JSON. Without a key, it answers with an array of
// entries, each with "key", "value" and "time". Query parameters select among them:
//
//	first, last  the least and the greatest key, without a window
//	key          both
//	from, to     times in RFC 3339, as for [WindowsOf]
//
// The status is 400 for an invalid key or time, 404 for an absent one, and 503 for [ErrUnavailable].
func (v View[K, V]) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	v.engine.Serve(w, r, new(K))
}
