// SPDX-License-Identifier: Apache-2.0

package streams

import "gregor/streams/internal/engine"

// JoinForeign joins two tables by a foreign key. For each left entry, the function key returns the
// key of a right entry, and f combines the two values. A left entry without a right entry has no
// result.
//
// The result follows the changes of both tables, whose partition counts may differ. The argument
// name is the prefix of the join's two internal topics and its store of subscriptions.
//
// Options: [As]. Together with As, also [Key], [Value], [History], [InMemory]. The result needs As
// to be joined, grouped or suppressed.
func JoinForeign[K, A, F, B, C any](
	left *Table[K, A], right *Table[F, B], name string, key func(K, A) F, f func(A, B) C, o ...Option,
) *Table[K, C] {
	c := call(left.engine, "JoinForeign", o, key, f)
	return &Table[K, C]{engine.JoinForeign(c, left.engine, right.engine, name, selector(key), innerJoiner(f))}
}

// LeftJoinForeign joins two tables by a foreign key. For each left entry, the function key returns
// the key of a right entry, and f combines the two values. If there is no right entry, f gets nil.
//
// The result follows the changes of both tables, whose partition counts may differ. The argument
// name is the prefix of the join's two internal topics and its store of subscriptions.
//
// Options: [As]. Together with As, also [Key], [Value], [History], [InMemory]. The result needs As
// to be joined, grouped or suppressed.
func LeftJoinForeign[K, A, F, B, C any](
	left *Table[K, A], right *Table[F, B], name string, key func(K, A) F, f func(A, *B) C, o ...Option,
) *Table[K, C] {
	c := call(left.engine, "LeftJoinForeign", o, key, f)
	return &Table[K, C]{engine.JoinForeign(c, left.engine, right.engine, name, selector(key), leftJoiner(f))}
}
