// SPDX-License-Identifier: Apache-2.0

package streams

import (
	"time"

	"gregor/streams/internal/engine"
)

// Span says how far apart the times of two joined records may be.
type Span struct{ engine engine.Span }

// Within joins records whose times differ by at most d.
func Within(d time.Duration) Span { return Between(d, d) }

// Between joins a left record at t with the right records from t-before to t+after, inclusive.
func Between(before, after time.Duration) Span {
	return Span{engine.Span{Before: before, After: after}}
}

// Grace keeps records for out-of-order partners.
func (s Span) Grace(d time.Duration) Span {
	s.engine.Grace = d
	return s
}

// Join emits a result for each pair of records with the same key whose times
// are within the span. name is the prefix of its stores and repartition topics.
//
// Options: [Key], [InMemory], [LateTo].
func Join[K, A, B, C any](left *Stream[K, A], right *Stream[K, B], name string, s Span, f func(A, B) C, o ...Option) *Stream[K, C] {
	c := call(left.engine, "Join", o, f)
	return &Stream[K, C]{engine.JoinStreams(c, left.engine, right.engine, name, s.engine, innerJoiner(f))}
}

// LeftJoin is [Join] that also emits a left record without a partner, after its span and the grace period.
func LeftJoin[K, A, B, C any](left *Stream[K, A], right *Stream[K, B], name string, s Span, f func(A, *B) C, o ...Option) *Stream[K, C] {
	c := call(left.engine, "LeftJoin", o, f)
	return &Stream[K, C]{engine.JoinStreams(c, left.engine, right.engine, name, s.engine, leftJoiner(f))}
}

// OuterJoin is [LeftJoin] for both sides.
func OuterJoin[K, A, B, C any](left *Stream[K, A], right *Stream[K, B], name string, s Span, f func(*A, *B) C, o ...Option) *Stream[K, C] {
	c := call(left.engine, "OuterJoin", o, f)
	return &Stream[K, C]{engine.JoinStreams(c, left.engine, right.engine, name, s.engine, outerJoiner(f))}
}
