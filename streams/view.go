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

// View reads the committed state of a table or store, from whichever instance holds that state.
// Another instance can be reached only if that instance has set [Config.Listen]. [Query] creates a
// View, which is safe for concurrent use.
type View[K, V any] struct{ engine engine.View }

// Query returns a [View] that reads a table or store of a running application. If the application
// has no such store, the view's methods return an error.
func Query[K, V any](a *App, q Queryable[K, V]) View[K, V] {
	return View[K, V]{a.topology.engine.Query(a.instance, q.store())}
}

// Stale returns a view that may also read from a standby copy, if that copy was up to date no
// longer than limit ago.
func (v View[K, V]) Stale(limit time.Duration) View[K, V] {
	v.engine.Stale = limit
	return v
}

// Get returns the committed value of a key, and reports whether the key exists. Get looks only in
// the partition that Kafka's default partitioner chooses for the key.
func (v View[K, V]) Get(ctx context.Context, k K) (value V, ok bool, err error) {
	ok, err = v.engine.Get(ctx, &k, &value)
	return value, ok, err
}

// All iterates over all committed entries, partition by partition. The entries are not a snapshot
// of one moment. An error ends the sequence.
func (v View[K, V]) All(ctx context.Context) iter.Seq2[Record[K, V], error] {
	return records[K, V](v.engine.All(ctx))
}

// Range iterates over the committed entries with keys from first to last, inclusive, partition by
// partition. Keys are compared by their encoded bytes, so negative numbers come after positive
// numbers. For a table without windows, each partition's entries come in that order. The entries
// are not a snapshot of one moment, and an error ends the sequence.
//
// For a [Windowed] key, Key and Start are bounded separately, as in [WindowsOf].
func (v View[K, V]) Range(ctx context.Context, first, last K) iter.Seq2[Record[K, V], error] {
	return records[K, V](v.engine.Range(ctx, &first, &last))
}

// WindowsOf iterates over the windows of one key that start between from and to, inclusive, oldest
// first. For session windows, the result has the sessions that overlap that period. A zero time
// leaves that end of the period open.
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

// ServeHTTP serves the view's entries as JSON. If the route has the wildcard {key}, the response is
// the value of that key. In the request, a key that is not a string is written as JSON. Without a
// key in the path, the response is an array of entries, each with "key", "value" and "time". These
// query parameters select entries:
//
//	first, last  the least and the greatest key, without a window
//	key          both
//	from, to     times in RFC 3339, as for [WindowsOf]
//
// The status is 400 for an invalid key or time, 404 for a key that does not exist, and 503 for
// [ErrUnavailable].
func (v View[K, V]) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	v.engine.Serve(w, r, new(K))
}
