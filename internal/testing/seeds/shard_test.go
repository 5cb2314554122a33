// SPDX-License-Identifier: Apache-2.0

package seeds

import (
	"slices"
	"testing"
)

func TestShardsHaveEachCaseOnce(t *testing.T) {
	for setting, want := range map[string][]int{"": {1, 2, 3, 4, 5}, "1/3": {1, 4}, "2/3": {2, 5}, "3/3": {3}} {
		t.Setenv("SHARD", setting)
		if got := Shard(t, []int{1, 2, 3, 4, 5}); !slices.Equal(got, want) {
			t.Errorf("SHARD=%s selects %v, want %v", setting, got, want)
		}
	}
}
