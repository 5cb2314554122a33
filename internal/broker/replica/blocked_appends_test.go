// SPDX-License-Identifier: Apache-2.0

package replica

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/base/vfs"
	"gregor/internal/broker/meta"
	"gregor/internal/broker/storage/pace"
	"gregor/internal/config"
	"gregor/internal/testing/assert"
)

func TestAllButOneHasItsOwnFetcherWhileItIsSet(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 3)
		defer c.close()
		c.topic(1, "changes", 1, nil)
		c.topic(2, "all", 1, nil)

		for _, step := range []struct {
			allButOne bool
			fetchers  int
		}{{true, 2}, {false, 1}} {
			changed := *c.configs["changes"]
			changed.Log.AllButOne = step.allButOne
			c.configs["changes"] = &changed
			c.commit(func(*meta.Image) []meta.Record {
				topic := meta.Resource{Type: meta.TopicResource, Name: "changes"}
				return []meta.Record{meta.ConfigRecord{Resource: topic, Key: config.TopicFlushReplicas, Value: new(fmt.Sprint(step))}}
			})
			assert.Must(c.produce(c.member(1), "changes", records(t, 0, 1)))
			time.Sleep(time.Second)
			assert.Equal(t, fmt.Sprint("the fetchers with AllButOne ", step.allButOne), c.member(2).table.BusyFetchers(), step.fetchers)
		}
	})
}

// Node 1 leads. Its appends, or those of a follower, wait for a backlog that has used up all room.
func TestAllButOneAppendsAloneAreWatched(t *testing.T) {
	t.Parallel()
	for _, blocked := range []int32{1, 2} {
		for _, allButOne := range []bool{true, false} {
			synctest.Test(t, func(t *testing.T) {
				c := newCluster(t, 3)
				defer c.close()
				c.topic(1, "t", 1, func(x *TopicConfig) { x.MinISR, x.Log.AllButOne = 2, allButOne })
				ctx, cancel := context.WithCancel(t.Context())
				defer cancel()

				const all = 1 << 30
				dir, leader := c.member(blocked).dir, c.member(1).table.Named("t", 0)
				dir.TryAdmit(all)
				go func() {
					_, _ = leader.Append(records(t, 0, 1), -1, AppendOptions{ExpectedEpoch: NoEpoch, Pacer: Within{ctx}})
				}()
				time.Sleep(time.Second)
				dir.AppendBlocks()
				assert.Equal(t, fmt.Sprint("whether an append blocks on node ", blocked), dir.AppendBlocks(), allButOne)

				dir.EndAdmission(all)
				time.Sleep(time.Second)
				assert.Equal(t, "whether an append blocks afterwards", dir.AppendBlocks(), false)
			})
		}
	}
}

// With so many lanes, the topics share their fetchers. Node 2 is the follower whose disk stalls.
func TestAllButOnePassesAStallInASharedFetcher(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 0)
		defer c.close()
		c.lanes = maxDoubledLanes + 1
		disk := newHeldSyncs()
		c.start(1, vfs.NewMem())
		follower := c.start(2, disk)
		c.start(3, vfs.NewMem())
		c.topic(1, "t", 1, func(x *TopicConfig) { x.MinISR = 2 })
		c.topic(2, "all", 4*maxDoubledLanes, nil)
		lane := laneOf(follower.table.Named("t", 0), c.lanes)
		index := int32(0)
		for index < 4*maxDoubledLanes-1 && laneOf(follower.table.Named("all", index), c.lanes) != lane {
			index++
		}
		assert.Equal(t, "the lane of the other topic", laneOf(follower.table.Named("all", index), c.lanes), lane)
		assert.Must(c.produce(c.member(1), "t", records(t, 0, 1)))
		c.reconfigure(turnOnAllButOne) // The partition stays with its fetcher, which must learn of the setting.
		time.Sleep(time.Second)

		disk.hold()
		defer disk.let()
		spare, all := c.member(1).table.Named("t", 0), c.member(1).table.Named("all", index)
		write := func(p *Partition) Result {
			defer time.Sleep(time.Second)
			return assert.Must(p.Append(records(t, 0, 1), -1, AppendOptions{ExpectedEpoch: NoEpoch}))
		}
		write(spare)
		follower.dir.TryAdmit(2 * pace.LeastBacklog)
		write(all)
		r := write(spare)
		assert.Equal(t, "the outcome of a record behind that of the other topic", spare.Committed(r.LastOffset+1, r.LeaderEpoch), nil)
	})
}

func TestAllButOneWatchesTheFlushOfALogStart(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 0)
		defer c.close()
		disk := newHeldSyncs()
		leader := c.start(1, vfs.NewMem())
		follower := c.start(2, disk)
		c.topic(1, "t", 1, func(x *TopicConfig) { x.Log.AllButOne = true })
		assert.Must(c.produce(leader, "t", records(t, 0, 2)))
		time.Sleep(time.Minute)

		disk.hold()
		defer disk.let()
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		_, _ = leader.table.Named("t", 0).DeleteRecordsWithin(ctx, 1) // The follower does not confirm it in time.
		time.Sleep(time.Second)
		follower.dir.AppendBlocks()
		assert.Equal(t, "whether the fetcher blocks", follower.dir.AppendBlocks(), true)
	})
}
