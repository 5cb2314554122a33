// SPDX-License-Identifier: Apache-2.0

package sharegroup

import (
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"
)

func TestSpread(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 0))
	var had map[partition][]string
	for range 3000 {
		partitions := make([]partition, 1+random.IntN(12))
		for i := range partitions {
			partitions[i].index = int32(i)
		}
		load := map[string]int{}
		for range 1 + random.IntN(30) {
			load[strconv.Itoa(random.IntN(30))] = 0
		}
		members := slices.Sorted(maps.Keys(load))
		has := spread(partitions, members, had)
		for _, p := range partitions {
			if n := len(has[p]); n == 0 || (n-1)*len(partitions) >= len(members) || len(sortedSet(has[p])) != n {
				t.Fatalf("%d partitions, %d members: %v", len(partitions), len(members), has[p])
			}
			for _, id := range has[p] {
				load[id]++
			}
		}
		if loads := slices.Sorted(maps.Values(load)); loads[0] == 0 || loads[len(loads)-1] > loads[0]+1 {
			t.Fatalf("loads %v", loads)
		}
		for p, again := range spread(partitions, members, has) {
			if !slices.Equal(again[:min(len(again), len(has[p]))], has[p]) {
				t.Fatalf("without a change %v became %v", has[p], again)
			}
		}
		had = has
	}
}
