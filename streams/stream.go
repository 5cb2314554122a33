// SPDX-License-Identifier: Apache-2.0

package streams

import "gregor/streams/internal/engine"

// Stream is a sequence of independent records, with keys of type K and values of type V. [From]
// reads a topic as a stream.
//
// If V is not a pointer, your functions are not called for tombstones, which are records with a
// null value. Operators that keep the key pass a tombstone on, and operators that change the key
// drop the tombstone. The exception is the tombstone of a session that is merged into another
// session: [Map], [SelectKey] and [FlatMap] call their function again with the session's last
// value, and pass on tombstones for the resulting keys.
type Stream[K, V any] struct{ engine *engine.Stream }

// Filter passes on the records for which keep returns true.
func (s *Stream[K, V]) Filter(keep func(K, V) bool) *Stream[K, V] {
	return &Stream[K, V]{s.engine.Filter(call(s.engine, "Filter", nil, keep), predicate(keep))}
}

// Peek calls f for each record, and passes the record on unchanged. After a crash f may see a
// record again, even with exactly-once processing.
func (s *Stream[K, V]) Peek(f func(K, V)) *Stream[K, V] {
	return &Stream[K, V]{s.engine.Peek(call(s.engine, "Peek", nil, f), func(k, v ref) { f(*k.(*K), *v.(*V)) })}
}

// Foreach calls f for each record, and passes nothing on. After a crash f may see a record again,
// even with exactly-once processing.
func (s *Stream[K, V]) Foreach(f func(K, V)) {
	s.engine.Peek(call(s.engine, "Foreach", nil, f), func(k, v ref) { f(*k.(*K), *v.(*V)) })
}

// Branch splits the stream in two. The stream yes has the records for which the function returns
// true, and rest has the other records. If V is not a pointer, the function is not called for a
// tombstone, and the tombstone goes to both streams.
func (s *Stream[K, V]) Branch(is func(K, V) bool) (yes, rest *Stream[K, V]) {
	matching, others := s.engine.Branch(call(s.engine, "Branch", nil, is), predicate(is))
	return &Stream[K, V]{matching}, &Stream[K, V]{others}
}

// Merge returns one stream with the records of s and of the other streams. The records of each
// input keep their order. As in Java, a stream that is named twice counts once. The result has the
// serdes of s.
func (s *Stream[K, V]) Merge(others ...*Stream[K, V]) *Stream[K, V] {
	inputs := []*engine.Stream{s.engine}
	for _, other := range others {
		inputs = append(inputs, other.engine)
	}
	return &Stream[K, V]{engine.Merge(call(s.engine, "Merge", nil), inputs)}
}

// MapValues replaces each record's value by the result of f, and keeps the key.
func MapValues[K, V, W any](s *Stream[K, V], f func(V) W) *Stream[K, W] {
	c := call(s.engine, "MapValues", nil, f)
	return &Stream[K, W]{s.engine.MapValues(c, typeOf[W](), func(_, v, result ref) error {
		*result.(*W) = f(*v.(*V))
		return nil
	})}
}

// MapValuesWithKey replaces each record's value by the result of f, which also receives the key.
// Unlike [Map], MapValuesWithKey keeps the key, and so never causes repartitioning.
func MapValuesWithKey[K, V, W any](s *Stream[K, V], f func(K, V) W) *Stream[K, W] {
	c := call(s.engine, "MapValuesWithKey", nil, f)
	return &Stream[K, W]{s.engine.MapValues(c, typeOf[W](), func(k, v, result ref) error {
		*result.(*W) = f(*k.(*K), *v.(*V))
		return nil
	})}
}

// TryMapValues replaces each record's value by the result of f, which may fail. The error [Skip]
// drops the record. If f fails, [Config.OnError] decides what happens to the record.
func TryMapValues[K, V, W any](s *Stream[K, V], f func(V) (W, error)) *Stream[K, W] {
	c := call(s.engine, "TryMapValues", nil, f)
	return &Stream[K, W]{s.engine.MapValues(c, typeOf[W](), func(_, v, result ref) (err error) {
		*result.(*W), err = f(*v.(*V))
		return err
	})}
}

// FlatMapValues emits one record for each value that f returns. Each result has the key of the
// input record.
func FlatMapValues[K, V, W any](s *Stream[K, V], f func(V) []W) *Stream[K, W] {
	c := call(s.engine, "FlatMapValues", nil, f)
	return &Stream[K, W]{s.engine.FlatMapValues(c, typeOf[W](), func(v ref, out engine.Emitter) {
		for _, w := range f(*v.(*V)) {
			*out.Value.(*W) = w
			out.Emit()
		}
	})}
}

// Map replaces each record's key and value by the results of f. A later aggregation or join by key
// needs the records to be repartitioned. If the key does not change, use [MapValues] or
// [MapValuesWithKey].
func Map[K, V, K2, V2 any](s *Stream[K, V], f func(K, V) (K2, V2)) *Stream[K2, V2] {
	return &Stream[K2, V2]{s.engine.Map(call(s.engine, "Map", nil, f), typeOf[K2](), typeOf[V2](), mapper(f))}
}

// SelectKey replaces each record's key by the result of f, and keeps the value. A later aggregation
// or join by key needs the records to be repartitioned.
func SelectKey[K, V, K2 any](s *Stream[K, V], f func(K, V) K2) *Stream[K2, V] {
	return &Stream[K2, V]{s.engine.SelectKey(call(s.engine, "SelectKey", nil, f), typeOf[K2](), selector(f))}
}

// FlatMap replaces each record by any number of records, which f passes to emit before returning.
// The emitted records are passed on if f returns nil, and are discarded if f fails or returns
// [Skip].
func FlatMap[K, V, K2, V2 any](s *Stream[K, V], f func(k K, v V, emit func(K2, V2)) error) *Stream[K2, V2] {
	c := call(s.engine, "FlatMap", nil, f)
	return &Stream[K2, V2]{s.engine.FlatMap(c, typeOf[K2](), typeOf[V2](), func() engine.FlatMapper { return flatMapper(f) })}
}

type keyValue[K, V any] struct {
	key   K
	value V
}

// flatMapper adapts f for one task, and holds its results back until it has succeeded.
func flatMapper[K, V, K2, V2 any](f func(K, V, func(K2, V2)) error) engine.FlatMapper {
	var results []keyValue[K2, V2]
	emit := func(k K2, v V2) { results = append(results, keyValue[K2, V2]{k, v}) }
	return func(k, v ref, out engine.Emitter) error {
		results = results[:0]
		if err := f(*k.(*K), *v.(*V), emit); err != nil {
			return err
		}

		// A record that a later operator feeds back must not reuse the slice.
		complete := results
		results = nil
		for _, r := range complete {
			*out.Key.(*K2) = r.key
			*out.Value.(*V2) = r.value
			out.Emit()
		}
		results = complete
		return nil
	}
}
