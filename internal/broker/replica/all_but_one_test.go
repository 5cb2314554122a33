// SPDX-License-Identifier: Apache-2.0

package replica

import (
	"context"
	"fmt"
	"maps"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/base/vfs"
	"gregor/internal/broker/storage/pace"
	"gregor/internal/testing/assert"
)

func turnOnAllButOne(x *TopicConfig) { x.Log.AllButOne, x.Log.EverAllButOne = true, true }

// Node 1 leads, and node 2 is the follower whose fetcher would run its own commits.
// The topic "t" gets the setting while it is being fetched.
func TestAllButOneCommitsBesideAStalledDiskWithAFullBacklog(t *testing.T) {
	t.Parallel()
	for _, stalled := range []int32{1, 2} {
		synctest.Test(t, func(t *testing.T) {
			c := newCluster(t, 0)
			defer c.close()
			c.journalBytes = 1 << 20
			disks := map[int32]*heldSyncs{}
			for id := int32(1); id <= 3; id++ {
				disks[id] = newHeldSyncs()
				c.start(id, disks[id])
			}
			c.topic(1, "t", 1, func(x *TopicConfig) { x.MinISR = 2 })
			c.topic(2, "all", 1, func(x *TopicConfig) { x.MinISR = 2 })
			leader := c.member(1)
			for range 20 { // The journal is made, and its commits are quick.
				assert.Must(c.produce(leader, "all", records(t, 0, 1)))
				assert.Must(c.produce(leader, "t", records(t, 0, 1)))
				time.Sleep(time.Millisecond)
			}

			c.reconfigure(turnOnAllButOne)
			time.Sleep(time.Millisecond)

			spare, all := leader.table.Named("t", 0), leader.table.Named("all", 0)
			expectCommit := func(when string, within time.Duration) {
				began := time.Now()
				ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
				defer cancel()
				r := assert.Must(spare.Append(records(t, 0, 1), -1, AppendOptions{ExpectedEpoch: NoEpoch, Pacer: Within{ctx}}))
				assert.Equal(t, "whether the append is admitted in time", time.Since(began) <= within, true)
				time.Sleep(within - time.Since(began))
				what := fmt.Sprintf("whether a record is committed %s of node %d", when, stalled)
				assert.Equal(t, what, spare.Committed(r.LastOffset+1, r.LeaderEpoch) == nil, true)
			}
			disks[stalled].hold()
			defer disks[stalled].let()
			expectCommit("as the first of a stall", time.Millisecond)

			c.member(stalled).dir.TryAdmit(2 * pace.LeastBacklog)
			other := assert.Must(all.Append(records(t, 0, 1), -1, AppendOptions{ExpectedEpoch: NoEpoch}))
			time.Sleep(time.Millisecond)
			expectCommit("after it has waited for the backlog", time.Second)
			expectCommit("with a full backlog", time.Millisecond)
			wantCode(t, "the record of the other topic", all.Committed(other.LastOffset+1, other.LeaderEpoch), kerr.RequestTimedOut)
		})
	}
}

// While the steps of a partition wait for an unresponsive disk, the table publishes later configurations and brokers. This test
// publishes them in the same way, and then runs an earlier step.
func TestAllButOneThatArrivesAheadOfItsStep(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 0)
		defer c.close()
		disk := newHeldSyncs()
		c.start(1, vfs.NewMem())
		c.start(2, vfs.NewMem())
		c.start(3, disk)
		c.topic(1, "t", 1, func(x *TopicConfig) { x.MinISR = 2 })
		table := c.member(1).table
		assert.Must(c.produce(c.member(1), "t", records(t, 0, 1)))

		// Node 3 reports a record as written, and does not flush it.
		disk.hold()
		defer disk.let()
		p, follower := table.Named("t", 0), c.member(3).table.Named("t", 0)
		c.reconfigureOnly(follower, turnOnAllButOne)
		assert.Must(p.Append(records(t, 0, 1), -1, AppendOptions{ExpectedEpoch: NoEpoch}))
		time.Sleep(time.Second)

		on := *p.Config()
		turnOnAllButOne(&on)
		assert.Equal(t, "whether a new leader leaves out a disk before its log knows", p.leaderConfig(&on, p.Log()).AllButOne, false)

		before := *table.brokers.Load()
		restarted := maps.Clone(before)
		restarted[3] = knownBroker{epoch: before[3].epoch + 1, registered: true}
		table.brokers.Store(&restarted)
		c.reconfigureOnly(p, turnOnAllButOne)
		assert.Equal(t, "the high watermark after a restart of node 3", p.HighWatermark(), 1)

		table.brokers.Store(&before)
		c.reconfigureOnly(p, turnOnAllButOne)
		assert.Equal(t, "the high watermark without that restart", p.HighWatermark(), 2)
	})
}

// The controller cannot see whether the logs of a topic that has just become durable are flushed. The leader can, also if the
// followers do not know of the change yet.
func TestAllButOneAwaitsTheFlushOfRecordsThatWereNotDurable(t *testing.T) {
	withCluster(t, 0, func(t *testing.T, c *cluster) {
		second, third := newHeldSyncs(), newHeldSyncs()
		c.start(1, vfs.NewMem())
		c.start(2, second)
		c.start(3, third)
		c.topic(1, "t", 1, func(x *TopicConfig) { x.MinISR, x.Log.Durable = 2, false })
		assert.Must(c.produce(c.member(1), "t", records(t, 0, 1)))
		second.hold()
		third.hold()
		defer third.let()

		p := c.member(1).table.Named("t", 0)
		turnOn := func(x *TopicConfig) { x.Log.Durable = true; turnOnAllButOne(x) }
		c.reconfigureOnly(p, turnOn)
		assert.Must(p.Append(records(t, 0, 1), -1, AppendOptions{ExpectedEpoch: NoEpoch}))
		time.Sleep(time.Second)
		assert.Equal(t, "the high watermark with one disk", p.HighWatermark(), 1)

		second.let()
		follower := c.member(2).table.Named("t", 0)
		c.reconfigureOnly(follower, turnOn)
		time.Sleep(time.Second)
		assert.Equal(t, "the high watermark and a follower's flushed end", []int64{p.HighWatermark(), follower.Log().Flushed()}, []int64{2, 2})
	})
}

// Retention, compaction and the stored high watermark all go by the log's high watermark.
func TestAllButOneLeavesOutAFollowerWithOldMetadata(t *testing.T) {
	withCluster(t, 2, func(t *testing.T, c *cluster) {
		disk := newHeldSyncs()
		c.start(3, disk)
		c.topic(1, "t", 1, func(x *TopicConfig) { x.MinISR = 2 })
		assert.Must(c.produce(c.member(1), "t", records(t, 0, 1)))
		disk.hold()
		defer disk.let()

		c.reconfigureOnly(c.member(1).table.Named("t", 0), turnOnAllButOne)
		assert.Must(c.produce(c.member(1), "t", records(t, 0, 1)))
		time.Sleep(time.Second)
		log := c.member(3).table.Named("t", 0).Log()
		assert.Equal(t, "the follower's end and high watermark", []int64{log.End(), log.HighWatermark()}, []int64{2, 1})
	})
}

// reconfigureOnly changes the settings of one replica, without any other step of a change of the metadata.
func (c *cluster) reconfigureOnly(p *Partition, change func(*TopicConfig)) {
	changed := *p.Config()
	change(&changed)
	p.config.Store(&changed)
	p.configure(time.Now())
	time.Sleep(time.Millisecond)
}
