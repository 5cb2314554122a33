// SPDX-License-Identifier: Apache-2.0

package seeds

import (
	"fmt"
	"os"
	"testing"
)

// Shard returns the cases of a table that this run tries. Those are all cases, unless the environment variable SHARD
// is set. With SHARD=2/3 they are the second case and every third after it, so three runs try each case once.
func Shard[Case any](t testing.TB, cases []Case) []Case {
	t.Helper()
	setting := os.Getenv("SHARD")
	if setting == "" {
		return cases
	}

	var shard, shards int
	_, err := fmt.Sscanf(setting, "%d/%d", &shard, &shards)
	if err != nil || shard < 1 || shard > shards || shard > len(cases) {
		t.Fatalf("SHARD is %q, want a value such as 2/3 that selects some of the %d cases", setting, len(cases))
	}

	var selected []Case
	for i := shard - 1; i < len(cases); i += shards {
		selected = append(selected, cases[i])
	}
	return selected
}
