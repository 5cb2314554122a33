// SPDX-License-Identifier: Apache-2.0

package tier

import (
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"gregor/internal/base/vfs"
	"gregor/internal/broker/replica"
	"gregor/internal/testing/assert"
)

func (b *testBroker) cachedFiles() int { return len(assert.Must(b.disk.List("/data/" + CacheDirName))) }

// replayOnto reads the three chunks while each write to the disk takes that long, and returns the count of those writes.
func (b *testBroker) replayOnto(each time.Duration) *atomic.Int64 {
	var writes atomic.Int64
	b.cacheDisk.Add(vfs.Rule{Ops: vfs.OpSync, Before: func(vfs.Call) {
		writes.Add(1)
		time.Sleep(each)
	}})
	began := time.Now()
	assert.NoError(b.t, b.consume(0))
	assert.Equal(b.t, "the reader's wait", time.Since(began), 0)
	return &writes
}

func TestTheCacheIsWrittenInTheBackground(t *testing.T) {
	withBroker(t, func(t *testing.T, b *testBroker) {
		writes := b.replayOnto(time.Second)
		b.settle()
		assert.Equal(t, "written chunks", writes.Load(), 3)
		assert.Equal(t, "files of the cache", b.cachedFiles(), 3)
	})
}

func TestASlowDiskDoesNotGetFinishedChunks(t *testing.T) {
	withBroker(t, func(t *testing.T, b *testBroker) {
		writes := b.replayOnto(evictUnwrittenAfter + time.Second)
		for range 20 { // One reader stays in the last chunk.
			assert.NoError(t, b.consume(20))
			time.Sleep(finishedAfter / 2)
		}
		assert.Equal(t, "written chunks", writes.Load(), 2)
		assert.Equal(t, "files of the cache", b.cachedFiles(), 2)
		assert.NoError(t, b.consume(0))
	})
}

// A consumer of many partitions, or one that processes slowly, returns to a chunk only after seconds.
func TestASlowDiskKeepsAChunkThatAReaderIsInTheMiddleOf(t *testing.T) {
	withBroker(t, func(t *testing.T, b *testBroker) {
		b.replayOnto(evictUnwrittenAfter + time.Second)
		res := assert.Must(b.partition.ReadWaiting(t.Context(), replica.ReadRequest{
			From: 20, MaxBytes: 1, MinOne: true, CurrentLeaderEpoch: replica.NoEpoch, LastFetchedEpoch: replica.NoEpoch,
		}))
		res.Slice.Release()
		assert.Equal(t, "the reader's position", res.Slice.Next, 21)

		time.Sleep(4 * evictUnwrittenAfter)
		assert.Equal(t, "files of the cache", b.cachedFiles(), 2) // Only the second chunk was evicted.
	})
}

func TestAFailedWriteMovesTheCacheToMemory(t *testing.T) {
	withBroker(t, func(t *testing.T, b *testBroker) {
		b.cacheDisk.Add(vfs.Rule{Ops: vfs.OpSync, Err: syscall.EIO})
		assert.NoError(t, b.consume(0))
		time.Sleep(2 * time.Second)
		assert.NoError(t, b.consume(0))
		assert.Equal(t, "files of the cache", b.cachedFiles(), 0)
		assert.NoError(t, b.partition.Log().Dir().Err())
	})
}
