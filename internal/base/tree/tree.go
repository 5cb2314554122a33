// SPDX-License-Identifier: Apache-2.0

// Package tree has a persistent ordered map.
//
// Its operations are functions, as in package maps. The compiler generates all methods of a generic type again in every
// package that can reach the type, and most of the broker reaches the two dozen maps of the metadata.
package tree

import "iter"

// Map is a persistent ordered map: a weight-balanced binary search tree whose
// edits copy the path from the root and share the rest.
//
// Worked example: putting a key into a tree of 1,000,000 copies about 20 nodes;
// the old tree still answers as before. Many edits made for one new version share
// an owner, and a node that the owner made itself is changed in place, so that
// loading a snapshot does not copy each path again.
//
// Weights: for each node, size(left)+1 and size(right)+1 differ at most by the
// factor delta (Adams' trees with the proven parameters 3 and 2).
type Map[K, V any] struct {
	root *node[K, V]
	cmp  func(a, b K) int
}

type node[K, V any] struct {
	left, right *node[K, V]
	key         K
	val         V
	size        int
	owner       *Owner
}

// Owner marks the nodes made during one batch of edits. It is not empty, for
// two empty allocations may share an address.
type Owner struct{ _ byte }

const (
	delta = 3
	gamma = 2
)

// New returns an empty map whose keys are ordered by cmp.
func New[K, V any](cmp func(a, b K) int) Map[K, V] { return Map[K, V]{cmp: cmp} }

// Len returns the number of keys.
func Len[K, V any](t Map[K, V]) int { return count(t.root) }

// Same tells whether no edit separates two maps. Maps with equal content need not be the same.
func Same[K, V any](a, b Map[K, V]) bool { return a.root == b.root }

func count[K, V any](n *node[K, V]) int {
	if n == nil {
		return 0
	}
	return n.size
}

// Get returns the value of k.
func Get[K, V any](t Map[K, V], k K) (v V, ok bool) {
	for n := t.root; n != nil; {
		switch c := t.cmp(k, n.key); {
		case c < 0:
			n = n.left
		case c > 0:
			n = n.right
		default:
			return n.val, true
		}
	}
	return v, false
}

// Floor is the pair with the largest key at or below k.
func Floor[K, V any](t Map[K, V], k K) (key K, v V, ok bool) {
	for n := t.root; n != nil; {
		if t.cmp(n.key, k) <= 0 {
			key, v, ok = n.key, n.val, true
			n = n.right
		} else {
			n = n.left
		}
	}
	return key, v, ok
}

// Put returns the tree with k bound to v.
func Put[K, V any](t Map[K, V], o *Owner, k K, v V) Map[K, V] {
	t.root = insert(t, o, t.root, k, v)
	return t
}

// Delete returns the tree without k.
func Delete[K, V any](t Map[K, V], o *Owner, k K) Map[K, V] {
	if _, ok := Get(t, k); ok {
		t.root = remove(t, o, t.root, k)
	}
	return t
}

// All yields every pair in key order.
func All[K, V any](t Map[K, V]) iter.Seq2[K, V] {
	return func(yield func(K, V) bool) { walk(t.root, yield) }
}

// From yields every pair with a key of k or above, in key order.
func From[K, V any](t Map[K, V], k K) iter.Seq2[K, V] {
	return func(yield func(K, V) bool) { walkFrom(t, t.root, k, yield) }
}

func walk[K, V any](n *node[K, V], yield func(K, V) bool) bool {
	return n == nil || (walk(n.left, yield) && yield(n.key, n.val) && walk(n.right, yield))
}

func walkFrom[K, V any](t Map[K, V], n *node[K, V], k K, yield func(K, V) bool) bool {
	switch {
	case n == nil:
		return true
	case t.cmp(n.key, k) < 0:
		return walkFrom(t, n.right, k, yield)
	default:
		return walkFrom(t, n.left, k, yield) && yield(n.key, n.val) && walk(n.right, yield)
	}
}

func insert[K, V any](t Map[K, V], o *Owner, n *node[K, V], k K, v V) *node[K, V] {
	if n == nil {
		return &node[K, V]{key: k, val: v, size: 1, owner: o}
	}
	n = own(n, o)
	switch c := t.cmp(k, n.key); {
	case c < 0:
		n.left = insert(t, o, n.left, k, v)
	case c > 0:
		n.right = insert(t, o, n.right, k, v)
	default:
		n.key, n.val = k, v
		return n
	}
	return balance(n, o)
}

func remove[K, V any](t Map[K, V], o *Owner, n *node[K, V], k K) *node[K, V] {
	c := t.cmp(k, n.key)
	if c == 0 && n.left == nil {
		return n.right
	}
	if c == 0 && n.right == nil {
		return n.left
	}
	n = own(n, o)
	switch {
	case c < 0:
		n.left = remove(t, o, n.left, k)
	case c > 0:
		n.right = remove(t, o, n.right, k)
	default:
		next := n.right
		for next.left != nil {
			next = next.left
		}
		n.key, n.val = next.key, next.val
		n.right = remove(t, o, n.right, next.key)
	}
	return balance(n, o)
}

// own returns n itself if o made it, else a copy that o may change.
func own[K, V any](n *node[K, V], o *Owner) *node[K, V] {
	if n.owner == o {
		return n
	}
	c := *n
	c.owner = o
	return &c
}

func balance[K, V any](n *node[K, V], o *Owner) *node[K, V] {
	l, r := count(n.left)+1, count(n.right)+1
	switch {
	case r > delta*l:
		if count(n.right.left)+1 >= gamma*(count(n.right.right)+1) {
			n.right = rotateRight(own(n.right, o), o)
		}
		return rotateLeft(n, o)
	case l > delta*r:
		if count(n.left.right)+1 >= gamma*(count(n.left.left)+1) {
			n.left = rotateLeft(own(n.left, o), o)
		}
		return rotateRight(n, o)
	}
	n.size = l + r - 1
	return n
}

// rotateLeft lifts the right child of n; n is owned by o.
func rotateLeft[K, V any](n *node[K, V], o *Owner) *node[K, V] {
	up := own(n.right, o)
	n.right, up.left = up.left, n
	resize(n)
	resize(up)
	return up
}

// rotateRight lifts the left child of n; n is owned by o.
func rotateRight[K, V any](n *node[K, V], o *Owner) *node[K, V] {
	up := own(n.left, o)
	n.left, up.right = up.right, n
	resize(n)
	resize(up)
	return up
}

func resize[K, V any](n *node[K, V]) { n.size = count(n.left) + count(n.right) + 1 }
