// SPDX-License-Identifier: Apache-2.0

package api

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/testing/assert"
)

func TestAllWaitsOfAProduceRequestShareItsTimeout(t *testing.T) {
	t.Parallel()
	for timeoutMillis, want := range map[int32]time.Duration{
		5000: 5 * time.Second, 1: time.Second, 0: longestHold, -1: longestHold, 1<<31 - 1: longestHold,
	} {
		synctest.Test(t, func(t *testing.T) {
			pacer, began := producePacer{ctx: t.Context(), call: &Call{}, timeoutMillis: timeoutMillis}, time.Now()
			for range 3 {
				pacer.Hold(func(ctx context.Context) { <-ctx.Done() })
			}
			assert.Equal(t, fmt.Sprintf("the wait with a timeout of %d ms", timeoutMillis), time.Since(began), want)
		})
	}
}
