// SPDX-License-Identifier: Apache-2.0

// Package hashtrie is an immutable map without an order. A change returns a new map that shares all
// but a few nodes with the old one, so its cost hardly depends on the size, and readers need no lock.
package hashtrie

import (
	"hash/maphash"
	"iter"
	"slices"
)

// Map is an immutable map. The zero value is empty.
//
// Its operations are functions, because the compiler would generate methods again in every package
// that imports a type with a Map in it.
type Map[K comparable, V any] struct {
	root *node[K, V]
	size int
}

// node is a branch or a leaf. A branch selects its child by the next bits of a key's hash. A leaf
// has the pairs whose keys have one hash, which is nearly always a single pair. No node is empty.
type node[K comparable, V any] struct {
	children *[width]*node[K, V] // nil in a leaf
	hash     uint64
	pairs    []pair[K, V]
}

type pair[K comparable, V any] struct {
	key   K
	value V
}

const (
	bits  = 4
	width = 1 << bits
)

var seed = maphash.MakeSeed()

// Len returns the number of keys.
func Len[K comparable, V any](m Map[K, V]) int { return m.size }

// Get returns the value of a key.
func Get[K comparable, V any](m Map[K, V], key K) (value V, ok bool) {
	n := m.root
	if n == nil {
		return value, false
	}
	for hash := maphash.Comparable(seed, key); n.children != nil; hash >>= bits {
		n = n.children[hash%width]
		if n == nil {
			return value, false
		}
	}
	for i := range n.pairs {
		if n.pairs[i].key == key {
			return n.pairs[i].value, true
		}
	}
	return value, false
}

// With returns the map in which key has that value.
func With[K comparable, V any](m Map[K, V], key K, value V) Map[K, V] {
	if _, ok := Get(m, key); !ok {
		m.size++
	}
	m.root = with(m.root, maphash.Comparable(seed, key), 0, pair[K, V]{key, value})
	return m
}

// Without returns the map without key.
func Without[K comparable, V any](m Map[K, V], key K) Map[K, V] {
	if _, ok := Get(m, key); !ok {
		return m
	}
	m.size--
	m.root = without(m.root, maphash.Comparable(seed, key), 0, key)
	return m
}

// All yields the pairs in no particular order.
func All[K comparable, V any](m Map[K, V]) iter.Seq2[K, V] {
	return func(yield func(K, V) bool) { walk(m.root, yield) }
}

// with returns a copy of n that has p. The branches above n have used shift bits of the hash.
func with[K comparable, V any](n *node[K, V], hash uint64, shift int, p pair[K, V]) *node[K, V] {
	var children [width]*node[K, V]
	switch {
	case n == nil:
		return &node[K, V]{hash: hash, pairs: []pair[K, V]{p}}
	case n.children != nil:
		children = *n.children
	case n.hash == hash:
		return &node[K, V]{hash: hash, pairs: append(otherPairs(n, p.key), p)}
	default:
		children[n.hash>>shift%width] = n
	}
	i := hash >> shift % width
	children[i] = with(children[i], hash, shift+bits, p)
	return &node[K, V]{children: new(children)}
}

// without returns a copy of n without key, which n has; nil if nothing is left.
func without[K comparable, V any](n *node[K, V], hash uint64, shift int, key K) *node[K, V] {
	if n.children == nil {
		if len(n.pairs) == 1 {
			return nil
		}
		return &node[K, V]{hash: hash, pairs: otherPairs(n, key)}
	}
	children := *n.children
	i := hash >> shift % width
	children[i] = without(children[i], hash, shift+bits, key)
	if children == [width]*node[K, V]{} {
		return nil
	}
	return &node[K, V]{children: &children}
}

func otherPairs[K comparable, V any](n *node[K, V], key K) []pair[K, V] {
	return slices.DeleteFunc(slices.Clone(n.pairs), func(p pair[K, V]) bool { return p.key == key })
}

func walk[K comparable, V any](n *node[K, V], yield func(K, V) bool) bool {
	if n == nil {
		return true
	}
	for _, p := range n.pairs {
		if !yield(p.key, p.value) {
			return false
		}
	}
	if n.children == nil {
		return true
	}
	for _, child := range n.children {
		if !walk(child, yield) {
			return false
		}
	}
	return true
}
