// SPDX-License-Identifier: Apache-2.0

package store

import "github.com/google/btree"

const treeDegree = 16

// Tree is a *btree.BTreeG. Go compiles the methods of a generic type again in each package that can
// reach it, also through private fields and inlined functions. An interface ends that reach.
type Tree[T any] interface {
	Get(T) (T, bool)
	Min() (T, bool)
	ReplaceOrInsert(T) (T, bool)
	Delete(T) (T, bool)
	DeleteMin() (T, bool)
	AscendGreaterOrEqual(T, btree.ItemIteratorG[T])
}
