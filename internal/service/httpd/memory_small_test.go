// SPDX-License-Identifier: Apache-2.0

package httpd

import (
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/base/memory"
	"gregor/internal/testing/assert"
)

// fullOfStalledUploads returns a budget whose share and overdraft are held by two uploads of 7 MiB that lack their last byte.
func fullOfStalledUploads(t *testing.T) *memory.Budget {
	b := budgetUsing(testLimit)
	for range 2 {
		go newExchange(t, b, 7<<20).serveUpload(7<<20-1, 0)
		synctest.Wait()
	}
	return b
}

func TestASmallerRequestGivesWayLater(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, began := fullOfStalledUploads(t), time.Now()
		assert.NoError(t, newExchange(t, b, 8<<20).serveUpload(8<<20, 0))
		assert.Equal(t, "the wait", time.Since(began).Truncate(time.Second), patienceWithSmaller)
	})
}

func TestSmallRequestsHaveAMarginOfTheirOwn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := fullOfStalledUploads(t)
		fitting := b.Share(memory.Services) / marginsPerShare / (copiesWhenComplete * smallBytes)
		for range 3 * fitting {
			assert.NoError(t, newExchange(t, b, smallBytes).serveUpload(smallBytes, 0))
		}
		for range fitting {
			assert.NoError(t, newExchange(t, b, smallBytes).upload(smallBytes, 0))
		}
		assert.Equal(t, "waits within the margin", b.Waits(memory.Services).Total, 0)

		assert.NoError(t, newExchange(t, b, smallBytes).serveUpload(smallBytes, 0))
		assert.Equal(t, "a request beyond the margin has waited", b.Waits(memory.Services).Total > 0, true)
	})
}
