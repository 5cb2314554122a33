// SPDX-License-Identifier: Apache-2.0

package replica

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/base/vfs"
	"gregor/internal/protocol/batch"
	"gregor/internal/testing/assert"
)

func TestANewReplicaCopiesACompactedLogThatStartsWithinABatch(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 2)
		defer c.close()
		c.topic(1, "t", 1, func(x *TopicConfig) {
			x.Log.Compact, x.Log.DeleteRetention, x.Log.MinDirtyRatio = true, time.Millisecond, 0.01
			x.Log.SegmentBytes = 1000
		})

		// Each batch fills a segment, so that the copy takes several fetches.
		for _, keys := range []string{"ab", "cd"} {
			b := batch.NewBuilder(batch.None)
			for _, key := range []byte(keys) {
				b.Append(time.Now().UnixMilli(), []byte{key}, make([]byte, 400))
			}
			assert.Must(c.produce(c.member(1), "t", built(t, b)))
		}
		c.compactOften()
		assert.NoError(t, c.member(1).table.Named("t", 0).Log().IncrementStart(1))

		// A copy that begins anew without end would stop the clock, so the disk ends it.
		disk := vfs.NewFaulty(vfs.NewMem())
		disk.Add(vfs.Rule{Ops: vfs.OpCreate, Path: "*.log", From: 50, Err: errors.New("too many segments were created")})
		c.assignReplicas(1, 2, 3)
		c.start(3, disk)
		c.eventually("all in sync", func() bool { return len(c.isr(1)) == 3 })
	})
}
