// SPDX-License-Identifier: Apache-2.0

package tree

import (
	"cmp"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
)

// TestTreeAgainstMap edits a tree and a Go map side by side, keeps every
// version, and compares all of them at the end: an edit that changed a shared
// node would show in an older version.
func TestTreeAgainstMap(t *testing.T) {
	t.Parallel()
	for seed := range uint64(50) {
		rng := rand.New(rand.NewPCG(seed, 1))
		tr, model := New[int, int](cmp.Compare[int]), map[int]int{}
		type version struct {
			tree  Map[int, int]
			model map[int]int
		}
		var kept []version
		for range 40 {
			o := &Owner{}
			for range rng.IntN(12) {
				k, v := rng.IntN(60), rng.Int()
				if rng.IntN(3) == 0 {
					tr = Delete(tr, o, k)
					delete(model, k)
				} else {
					tr = Put(tr, o, k, v)
					model[k] = v
				}
			}
			kept = append(kept, version{tr, maps.Clone(model)})
		}
		for i, v := range kept {
			checkTree(t, v.tree.root)
			if Len(v.tree) != len(v.model) {
				t.Fatalf("seed %d version %d: %d keys, want %d", seed, i, Len(v.tree), len(v.model))
			}
			if got := maps.Collect(All(v.tree)); !maps.Equal(got, v.model) {
				t.Fatalf("seed %d version %d: %v, want %v", seed, i, got, v.model)
			}
			from := rng.IntN(60)
			var keys []int
			for k := range From(v.tree, from) {
				keys = append(keys, k)
			}
			want := slices.DeleteFunc(slices.Sorted(maps.Keys(v.model)), func(k int) bool { return k < from })
			if !slices.Equal(keys, want) {
				t.Fatalf("seed %d version %d: from %d: %v, want %v", seed, i, from, keys, want)
			}
			floor := -1
			for k := range v.model {
				if k <= from {
					floor = max(floor, k)
				}
			}
			if k, value, ok := Floor(v.tree, from); ok != (floor >= 0) || (ok && (k != floor || value != v.model[k])) {
				t.Fatalf("seed %d version %d: the floor of %d is %d, %t; want %d", seed, i, from, k, ok, floor)
			}
		}
	}
}

func checkTree[K, V any](t *testing.T, n *node[K, V]) {
	t.Helper()
	if n == nil {
		return
	}
	l, r := count(n.left)+1, count(n.right)+1
	if n.size != l+r-1 || l > delta*r || r > delta*l {
		t.Fatalf("node of size %d with weights %d and %d", n.size, l, r)
	}
	checkTree(t, n.left)
	checkTree(t, n.right)
}
