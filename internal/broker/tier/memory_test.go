// SPDX-License-Identifier: Apache-2.0

package tier

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"testing/synctest"

	"gregor/internal/base/memory"
	"gregor/internal/broker/tier/plan"
	"gregor/internal/testing/assert"
)

func TestCachesFollowTheShare(t *testing.T) {
	t.Parallel()
	for _, limit := range []int64{256 << 20, 2 << 30, 16 << 30} {
		share := memory.Tier.ShareOf(limit)
		l := limitsFor(share)
		sum := l.manifests + l.footers + l.times + l.chunkBytes + int64(l.chunks)*bytesPerChunk
		if sum > share*3/2 || sum < share/2 {
			t.Errorf("with %d MiB the caches may take %d bytes, want about the share of %d", limit>>20, sum, share)
		}
	}
}

func TestLRULimitsTheNumberOfValues(t *testing.T) {
	t.Parallel()
	c := lru[int, int]{limit: func() int64 { return 1000 }, most: func() int { return 3 }, weight: func(int) int64 { return 1 }}
	for i := range 10 {
		c.put(i, i)
	}
	for i := range 10 {
		_, ok := c.get(i)
		assert.Equal(t, fmt.Sprintf("value %d is kept", i), ok, i >= 7)
	}
}

// The test replaces the budget of the process, so it is not parallel.
func TestReadersOfObjectsTakeTurns(t *testing.T) {
	defer memory.SetProcess(memory.Process())
	synctest.Test(t, func(t *testing.T) {
		budget := memory.New(100_000)
		memory.SetProcess(budget)
		chunks := []plan.Chunk{{Size: 10}, {Size: 3000}}
		buffer, release, err := reserveBuffer(t.Context(), chunks)
		assert.NoError(t, err)
		assert.Equal(t, "size of the buffer", len(buffer), 3000)

		ctx, cancel := context.WithCancel(t.Context())
		go func() {
			_, _, err := reserveBuffer(ctx, chunks)
			assert.Equal(t, "the second reader ends by its context", errors.Is(err, context.Canceled), true)
		}()
		synctest.Wait()
		assert.Equal(t, "readers that wait", budget.Waiting(memory.Copies), 1)

		cancel()
		synctest.Wait()
		release()
		assert.Equal(t, "bytes held afterwards", budget.Held()[memory.Copies], 0)
	})
}
