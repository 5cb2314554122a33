// SPDX-License-Identifier: Apache-2.0

package tier

import (
	"testing"
	"time"

	"gregor/internal/broker/meta"
	"gregor/internal/broker/tier/plan"
	"gregor/internal/testing/assert"
)

// age moves the last uses into the past, because a whole day of the broker's rounds would take seconds.
func (c *lru[K, V]) age(by time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, e := range c.items {
		item := e.Value.(*lruItem[K, V])
		item.used = item.used.Add(-by)
	}
}

func TestRecordsLeaveTheCacheADayAfterTheirLastRead(t *testing.T) {
	withBroker(t, func(t *testing.T, b *testBroker) {
		expectAfter := func(pause time.Duration, want int) {
			t.Helper()
			b.reader.cache.chunks.age(pause)
			b.reader.footers.age(pause)
			b.settle()
			assert.Equal(t, "files of the cache", len(assert.Must(b.cfg.FS.List("/data/"+CacheDirName))), want)
		}

		b.reader.footers.put(meta.ObjectName{}, &plan.Footer{}) // Objects as small as these are read without a footer.
		assert.NoError(t, b.consume(0))
		expectAfter(23*time.Hour, 3)
		assert.NoError(t, b.consume(20))
		expectAfter(time.Hour, 1)
		expectAfter(23*time.Hour, 0)
		assert.Equal(t, "footers", b.reader.footers.count(), 0)
		assert.NoError(t, b.consume(0))
	})
}
