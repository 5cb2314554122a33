// SPDX-License-Identifier: Apache-2.0

package tree

// Diff returns the keys that differ, in order. It skips the subtrees that a and b share.
func Diff[K, V any](a, b Map[K, V], same func(x, y V) bool) (keys []K) {
	if a.root == b.root {
		return nil
	}
	var left, right cursor[K, V]
	left.push(a.root)
	right.push(b.root)
	for len(left) > 0 || len(right) > 0 {
		x, y := left.next(), right.next()
		switch {
		case x == y:
			left.pop()
			right.pop()
		case x.subtreeSize() > y.subtreeSize():
			left.descend()
		case y.subtreeSize() > 0:
			right.descend()
		case y.node == nil || (x.node != nil && a.cmp(x.node.key, y.node.key) < 0):
			keys = append(keys, left.pop().key)
		case x.node == nil || a.cmp(x.node.key, y.node.key) > 0:
			keys = append(keys, right.pop().key)
		default:
			if !same(left.pop().val, right.pop().val) {
				keys = append(keys, x.node.key)
			}
		}
	}
	return keys
}

// cursor is a stack of the parts of a tree that are not visited yet, with the lowest keys on top.
type cursor[K, V any] []treePart[K, V]

// treePart is a node with all that is below it, or the node alone.
type treePart[K, V any] struct {
	node    *node[K, V]
	subtree bool
}

// subtreeSize is 0 for a node alone.
func (p treePart[K, V]) subtreeSize() int {
	if !p.subtree {
		return 0
	}
	return p.node.size
}

func (c *cursor[K, V]) push(subtree *node[K, V]) {
	if subtree != nil {
		*c = append(*c, treePart[K, V]{subtree, true})
	}
}

// next returns the top part, which has no node at the end of the tree.
func (c *cursor[K, V]) next() treePart[K, V] {
	if len(*c) == 0 {
		return treePart[K, V]{}
	}
	return (*c)[len(*c)-1]
}

func (c *cursor[K, V]) pop() *node[K, V] {
	top := c.next()
	*c = (*c)[:len(*c)-1]
	return top.node
}

// descend replaces the subtree on top by its parts.
func (c *cursor[K, V]) descend() {
	n := c.pop()
	c.push(n.right)
	*c = append(*c, treePart[K, V]{node: n})
	c.push(n.left)
}
