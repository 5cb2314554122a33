// SPDX-License-Identifier: Apache-2.0

package java

import (
	"fmt"
	"testing"

	"gregor/internal/base/memory"
	"gregor/internal/testing/assert"
)

func TestTheHeapGrowsWithTheLimitAndIsNeverLessThanUsual(t *testing.T) {
	for limitMiB, want := range map[int64]string{256: "-Xmx512m", 1 << 10: "-Xmx512m", 4 << 10: "-Xmx512m", 16 << 10: "-Xmx2048m"} {
		assert.Equal(t, fmt.Sprint("the heap in ", limitMiB, " MiB"), heapOption(memory.New(limitMiB<<20)), want)
	}
}
