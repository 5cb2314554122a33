// SPDX-License-Identifier: Apache-2.0

package backup

import (
	"testing"

	"gregor/internal/base/memory"
)

func TestImportsFollowMemoryAndCores(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		limit       int64
		cores, want int
	}{{128 << 20, 32, 1}, {1 << 30, 32, 5}, {16 << 30, 2, 8}, {16 << 30, 32, 32}} {
		if got := parallelImports(memory.Copies.ShareOf(c.limit), c.cores); got != c.want {
			t.Errorf("%d MiB and %d cores: %d imports at once, want %d", c.limit>>20, c.cores, got, c.want)
		}
	}
}
