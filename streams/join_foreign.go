// SPDX-License-Identifier: Apache-2.0

package streams

import "gregor/streams/internal/engine"

// JoinForeign joins each entry of the left table with the right entry that key
// names, and follows the changes of both. The partition counts may differ. name
// is the prefix of its two internal topics and its store of subscriptions.
//
// Options: [As], and with it [Key], [Value], [History], [InMemory]. The result
// needs As to be joined, grouped or suppressed.
func JoinForeign[K, A, F, B, C any](
	left *Table[K, A], right *Table[F, B], name string, key func(K, A) F, f func(A, B) C, o ...Option,
) *Table[K, C] {
	c := call(left.engine, "JoinForeign", o, key, f)
	return &Table[K, C]{engine.JoinForeign(c, left.engine, right.engine, name, selector(key), innerJoiner(f))}
}

// LeftJoinForeign is [JoinForeign] that calls f with nil if there is no right entry.
func LeftJoinForeign[K, A, F, B, C any](
	left *Table[K, A], right *Table[F, B], name string, key func(K, A) F, f func(A, *B) C, o ...Option,
) *Table[K, C] {
	c := call(left.engine, "LeftJoinForeign", o, key, f)
	return &Table[K, C]{engine.JoinForeign(c, left.engine, right.engine, name, selector(key), leftJoiner(f))}
}
