// SPDX-License-Identifier: Apache-2.0

package replica

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/base/steady"
	"gregor/internal/broker/meta"
)

// idleTrio returns three replicas of 100 records in ten segments, whose fetches are parked. It
// is called within a bubble of synctest.
func idleTrio(t *testing.T) *cluster {
	t.Helper()
	c := newCluster(t, 3)
	c.topic(1, "t", 1, func(x *TopicConfig) { x.Log.SegmentBytes = 200 })
	for i := range 10 {
		if _, err := c.produce(c.member(1), "t", records(t, 10*i, 10)); err != nil {
			t.Fatal(err)
		}
	}
	c.same("t", 100)
	synctest.Wait()
	return c
}

func (c *cluster) wantStarts(what string, want int64) {
	c.t.Helper()
	synctest.Wait()
	for _, m := range c.all() {
		if got := m.table.Named("t", 0).LogStart(); got != want {
			c.t.Errorf("%s: the log of node %d starts at %d, want %d", what, m.id, got, want)
		}
	}
}

func TestDeletionReachesIdleFollowers(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := idleTrio(t)
		defer c.close()
		p := c.member(1).table.Named("t", 0)
		if _, err := p.DeleteRecords(90); err != nil {
			t.Fatal(err)
		}
		c.wantStarts("after DeleteRecords", 90)
		ctx, cancel := context.WithTimeout(t.Context(), time.Millisecond)
		defer cancel()
		if low, err := p.AwaitLowWatermark(ctx, 90); low != 90 || err != nil {
			t.Errorf("low watermark = %d (%v), want 90", low, err)
		}
	})
}

func TestDeletionWaitsForLiveReplicas(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name string
		then func(c *cluster)
		low  int64
		want error
	}{
		{"nothing changes", func(*cluster) {}, 0, kerr.RequestTimedOut},
		{"the link is restored", func(c *cluster) { c.link(3, 1, true) }, 90, nil},
		{"another replica leads", func(c *cluster) { c.elect(1, 2, 1, 2) }, -1, kerr.NotLeaderForPartition},
		{"the broker is fenced", func(c *cluster) { c.fenceThird([]int32{1, 2}, nil) }, 90, nil},
		{"it is fenced and in the ISR", func(c *cluster) { c.fenceThird([]int32{1, 2, 3}, nil) }, 0, kerr.RequestTimedOut},
		{"it is fenced and in the ELR", func(c *cluster) { c.fenceThird([]int32{1, 2}, []int32{3}) }, 0, kerr.RequestTimedOut},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				trio := idleTrio(t)
				defer trio.close()
				trio.link(3, 1, false)
				p := trio.member(1).table.Named("t", 0)
				if _, err := p.DeleteRecords(90); err != nil {
					t.Fatal(err)
				}
				time.AfterFunc(time.Second, func() { c.then(trio) })
				ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
				defer cancel()
				if low, err := p.AwaitLowWatermark(ctx, 90); low != c.low || Code(err) != Code(c.want) {
					t.Errorf("low watermark = %d (%v), want %d (%v)", low, err, c.low, c.want)
				}
			})
		})
	}
}

func (c *cluster) fenceThird(isr, elr []int32) {
	c.commit(func(img *meta.Image) []meta.Record {
		p := *img.TopicByID(meta.UUID{1}).Partition(0)
		p.ISR, p.ELR = isr, elr
		p.PartitionEpoch++
		return []meta.Record{
			meta.BrokerRecord{Broker: meta.Broker{ID: 3, Fenced: true}},
			meta.PartitionRecord{Topic: meta.UUID{1}, Partition: p},
		}
	})
}

func TestAReplicaJoinsOnlyWithTheNewStart(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := idleTrio(t)
		defer c.close()
		c.link(3, 1, false)
		c.elect(1, 1, 1, 2)
		p := c.member(1).table.Named("t", 0)
		if _, err := p.DeleteRecords(90); err != nil {
			t.Fatal(err)
		}

		// The answer to this fetch is lost.
		if err := p.followerFetched(FollowerPosition{Replica: 3, BrokerEpoch: c.member(3).epoch, Flushed: 100}, 100, NoEpoch); err != nil {
			t.Fatal(err)
		}
		synctest.Wait()
		if isr := c.isr(1); len(isr) != 2 {
			t.Errorf("ISR = %v, want it without broker 3, which has the deleted records", isr)
		}

		c.link(3, 1, true)
		c.eventually("all in sync", func() bool { return len(c.isr(1)) == 3 })
		c.wantStarts("after the return", 90)
	})
}

func TestOnlyTheLeaderExpiresRecords(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := idleTrio(t)
		defer c.close()
		retain := func(id int32) int64 {
			log := c.member(id).table.Named("t", 0).Log()
			if _, err := log.Retain(steady.At(time.Now().AddDate(1, 0, 0))); err != nil {
				t.Fatal(err)
			}
			return log.Size()
		}
		retain(2)
		c.wantStarts("after retention on a follower whose clock is a year ahead", 0)
		retain(1)
		c.wantStarts("after retention on the leader", 100)
		if size := retain(2); size != 0 {
			t.Errorf("the follower keeps %d bytes below its start, want 0", size)
		}
	})
}
