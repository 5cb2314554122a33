// SPDX-License-Identifier: Apache-2.0

package streams

import "gregor/streams/internal/engine"

// JoinTables returns a table with an entry for each key that both tables have. f combines the two
// values. f may be called more than once for a pair of values.
//
// Options: [As]. Together with As, also [Key], [Value], [History], [InMemory], [LoadFirst]. The
// result needs As to be grouped.
func JoinTables[K, A, B, C any](left *Table[K, A], right *Table[K, B], f func(A, B) C, o ...Option) *Table[K, C] {
	c := call(left.engine, "JoinTables", o, f)
	return &Table[K, C]{engine.JoinTables(c, left.engine, right.engine, innerJoiner(f))}
}

// LeftJoinTables returns a table with an entry for each key of the left table. f combines the two
// values, and gets nil if the right table lacks the key. f may be called more than once for a pair
// of values.
//
// Options: [As]. Together with As, also [Key], [Value], [History], [InMemory], [LoadFirst]. The
// result needs As to be grouped.
func LeftJoinTables[K, A, B, C any](left *Table[K, A], right *Table[K, B], f func(A, *B) C, o ...Option) *Table[K, C] {
	c := call(left.engine, "LeftJoinTables", o, f)
	return &Table[K, C]{engine.JoinTables(c, left.engine, right.engine, leftJoiner(f))}
}

// OuterJoinTables returns a table with an entry for each key of either table. f combines the two
// values, and gets nil for a table that lacks the key. f may be called more than once for a pair of
// values.
//
// Options: [As]. Together with As, also [Key], [Value], [History], [InMemory], [LoadFirst]. The
// result needs As to be grouped.
func OuterJoinTables[K, A, B, C any](left *Table[K, A], right *Table[K, B], f func(*A, *B) C, o ...Option) *Table[K, C] {
	c := call(left.engine, "OuterJoinTables", o, f)
	return &Table[K, C]{engine.JoinTables(c, left.engine, right.engine, outerJoiner(f))}
}
