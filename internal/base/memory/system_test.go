// SPDX-License-Identifier: Apache-2.0

package memory

import (
	"errors"
	"fmt"
	"math"
	"testing"

	"gregor/internal/testing/assert"
)

func TestLeastLimit(t *testing.T) {
	t.Parallel()
	has := func(n uint64) func() (uint64, error) { return func() (uint64, error) { return n, nil } }
	unknown := func() (uint64, error) { return 0, errors.New("no limit") }
	for want, got := range map[string]string{
		"100 cgroup":         describe(leastLimit(has(100), has(200))),
		"200 machine":        describe(leastLimit(has(300), has(200))),
		"300 cgroup":         describe(leastLimit(has(300), unknown)),
		"400 machine":        describe(leastLimit(unknown, has(400))),
		"4294967296 assumed": describe(leastLimit(has(math.MaxUint64), unknown)),
	} {
		assert.Equal(t, "limit and source", got, want)
	}
}

func describe(limit int64, source Source) string { return fmt.Sprintf("%d %s", limit, source) }
