// SPDX-License-Identifier: Apache-2.0

package hashtrie

import (
	"maps"
	"math/rand/v2"
	"testing"
)

func TestEveryVersionEqualsItsModel(t *testing.T) {
	const keys = 300
	random := rand.New(rand.NewPCG(1, 1))
	versions, models := []Map[int, int]{{}}, []map[int]int{{}}
	for i := range 2000 {
		key, model := random.IntN(keys), maps.Clone(models[i])
		if random.IntN(2000) < i {
			delete(model, key)
			versions = append(versions, Without(versions[i], key))
		} else {
			model[key] = i
			versions = append(versions, With(versions[i], key, i))
		}
		models = append(models, model)
	}
	for i, m := range versions {
		if got := maps.Collect(All(m)); Len(m) != len(models[i]) || !maps.Equal(got, models[i]) {
			t.Fatalf("version %d has length %d and %v, want %v", i, Len(m), got, models[i])
		}
		for key := range keys {
			want, there := models[i][key]
			if got, ok := Get(m, key); got != want || ok != there {
				t.Fatalf("version %d: key %d has %d, %t, want %d, %t", i, key, got, ok, want, there)
			}
		}
	}
}

func TestKeysWithOneHash(t *testing.T) {
	const hash = 7
	var empty *node[string, int]
	first := with(empty, hash, 0, pair[string, int]{"a", 1})
	both := with(first, hash, 0, pair[string, int]{"b", 2})
	one := without(both, hash, 0, "a")
	for n, want := range map[*node[string, int]]map[string]int{both: {"a": 1, "b": 2}, one: {"b": 2}} {
		if got := maps.Collect(All(Map[string, int]{root: n})); !maps.Equal(got, want) {
			t.Errorf("the leaf has %v, want %v", got, want)
		}
	}
}
