// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"testing"
	"time"

	"gregor/internal/broker/storage/pace"
	"gregor/internal/testing/assert"
)

func TestATailUsesThePageCacheWhileAReaderIsBehind(t *testing.T) {
	inTailed(t, func(t *testing.T, j *tailed) {
		produce := func(readers []*int64) {
			for range 50 {
				j.produce(j.l, 1)
				for _, offset := range readers {
					dropped := assert.Must(j.l.Read(*offset, j.l.End(), 1, true))
					dropped.Reader.Rewind(*offset, dropped.Next)
					dropped.Release()

					slice := assert.Must(j.l.Read(*offset, j.l.End(), 1<<20, true))
					slice.Release()
					*offset = slice.Next
				}
			}
		}
		isCached := func(readers ...*int64) bool {
			time.Sleep(pace.TailPeriod)
			produce(readers)
			before := j.tails.Usage().DirectBytes
			produce(readers)
			j.wantTails(1)
			return j.tails.Usage().DirectBytes == before
		}

		var follower, consumer int64
		assert.Equal(t, "cached without readers", isCached(), false)
		assert.Equal(t, "cached while both readers keep up", isCached(&follower, &consumer), false)
		assert.Equal(t, "cached while the consumer pauses", isCached(&follower), true)
		assert.NoError(t, j.l.Roll())
		assert.Equal(t, "cached in the next segment", isCached(&follower), true)
		assert.Equal(t, "cached after the consumer has caught up", isCached(&follower, &consumer), false)
		assert.Equal(t, "cached while both readers pause", isCached(), true)
		time.Sleep(pace.ReaderLifetime)
		assert.Equal(t, "cached after the readers have gone", isCached(), false)

		j.cutPower()
		assert.NoError(t, j.open())
		j.want(int64(j.records))
	})
}
