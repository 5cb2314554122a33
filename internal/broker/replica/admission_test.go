// SPDX-License-Identifier: Apache-2.0

package replica

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/base/vfs"
	"gregor/internal/broker/storage"
	"gregor/internal/protocol/batch"
	"gregor/internal/testing/assert"
)

func TestWhatEndsTheWaitOfAnAppend(t *testing.T) {
	t.Parallel()
	const backlog = 1 << 30
	notLeader := kerr.NotLeaderForPartition.Code
	for _, c := range []struct {
		name    string
		durable bool
		event   func(*world)
		// want is the error code, and after when the append returns. The event comes after a second.
		want  int16
		after time.Duration
	}{
		{"the topic is not durable", false, func(*world) {}, 0, 0},
		{"the disk has caught up", true, func(w *world) { w.dirs[0].EndAdmission(backlog) }, 0, time.Second},
		{"the caller's time is over", true, func(*world) {}, 0, time.Minute},
		{"the partition has no leader", true, func(w *world) { w.elect(1, -1, 1) }, notLeader, time.Second},
		{"the disk hangs", true, func(w *world) { w.table.SetHanging(w.dirs) }, notLeader, time.Second},
	} {
		synctest.Test(t, func(t *testing.T) {
			w := begin(t, vfs.NewMem(), 1)
			defer w.stop()
			p := w.topic(1, "t", 1, func(config *TopicConfig) { config.Log.Durable = c.durable })[0]
			w.dirs[0].TryAdmit(backlog)
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()

			began, content, returned := time.Now(), records(t, 0, 1), make(chan struct{})
			go func() {
				defer close(returned)
				_, err := p.Append(content, 1, AppendOptions{ExpectedEpoch: NoEpoch, Pacer: Within{ctx}})
				assert.Equal(t, "error code if "+c.name, Code(err), c.want)
				assert.Equal(t, "the wait if "+c.name, time.Since(began).Round(time.Second), c.after)
			}()
			time.Sleep(time.Second)
			c.event(w)
			<-returned
		})
	}
}

// compete keeps a directory busy with two writers, each of which fills the backlog for a second. Others get a turn every 2 s.
func compete(t *testing.T, dir *storage.Dir) (stop func()) {
	const backlog = 1 << 30
	ctx, cancel := context.WithCancel(t.Context())
	var writers sync.WaitGroup
	for range 2 {
		writers.Go(func() {
			for ctx.Err() == nil {
				dir.Admit(ctx, backlog, func() bool { return true })
				time.Sleep(time.Second)
				dir.EndAdmission(backlog)
			}
		})
	}
	time.Sleep(time.Second / 2)

	return func() {
		cancel()
		writers.Wait()
	}
}

func TestTheAppendsOfARequestShareTurns(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ bytes, turns int }{{100, 1}, {turnBytes * 3 / 10, 4}, {turnBytes * 9 / 10, 10}} {
		synctest.Test(t, func(t *testing.T) {
			w := begin(t, vfs.NewMem(), 1)
			defer w.stop()
			partitions := w.topic(1, "t", 10, func(config *TopicConfig) { config.Log.Durable = true })
			builder := batch.NewBuilder(batch.None)
			builder.Append(time.Now().UnixMilli(), nil, make([]byte, c.bytes))
			content := built(t, builder)
			stop := compete(t, w.dirs[0])

			pacer, turn := &countingPacer{}, &Turn{Left: len(partitions) * len(content)}
			for _, p := range partitions {
				assert.Must(p.Append(content, 1, AppendOptions{ExpectedEpoch: NoEpoch, Pacer: pacer, Turn: turn}))
			}
			turn.End()
			stop()
			assert.Equal(t, fmt.Sprintf("the waits of ten batches of %d bytes", c.bytes), pacer.waits, c.turns)
		})
	}
}

type countingPacer struct{ waits int }

func (p *countingPacer) Hold(wait func(context.Context)) {
	p.waits++
	wait(context.Background())
}

func TestAFollowerOfManyPartitionsKeepsUpBesideLargeWriters(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const partitions = 30
		c := newCluster(t, 2)
		defer c.close()
		c.topic(1, "t", partitions, nil)
		leader, follower := c.member(1), c.member(2)
		defer compete(t, follower.dir)()

		for _, p := range leader.table.All() {
			assert.Must(p.Append(records(t, 0, 1), 1, AppendOptions{ExpectedEpoch: NoEpoch}))
		}
		time.Sleep(10 * time.Second)

		copied := 0
		for _, p := range follower.table.All() {
			copied += int(p.LogEnd())
		}
		assert.Equal(t, "partitions that are copied after five turns", copied, partitions)
	})
}

// The page cache can take appends while its disk hangs, so they would fill the memory of a container.
func TestAFollowerDoesNotExceedTheBacklogOfADiskThatHangs(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const backlog = 1 << 30
		c := newCluster(t, 2)
		defer c.close()
		c.topic(1, "t", 3, nil)
		leader, follower := c.member(1), c.member(2)
		copied := func() (sum int64) {
			time.Sleep(20 * time.Second)
			for _, p := range follower.table.All() {
				sum += p.LogEnd()
			}
			return sum
		}
		assert.Equal(t, "records at the start", copied(), 0)

		follower.dir.TryAdmit(backlog)
		follower.table.SetHanging([]*storage.Dir{follower.dir})
		for _, p := range leader.table.All() {
			assert.Must(p.Append(records(t, 0, 1), 1, AppendOptions{ExpectedEpoch: NoEpoch}))
		}
		assert.Equal(t, "records that are copied while the disk hangs", copied(), 0)

		follower.table.SetHanging(nil)
		follower.dir.EndAdmission(backlog)
		assert.Equal(t, "records that are copied afterwards", copied(), 3)
	})
}
