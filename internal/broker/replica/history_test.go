// SPDX-License-Identifier: Apache-2.0

package replica

import (
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/base/steady"
	"gregor/internal/base/vfs"
	"gregor/internal/broker/meta"
	"gregor/internal/broker/storage"
	"gregor/internal/protocol/batch"
	"gregor/internal/testing/assert"
)

// reconfigure changes the settings of topic t on all members.
func (c *cluster) reconfigure(change func(*TopicConfig)) {
	c.commit(func(*meta.Image) []meta.Record {
		changed := *c.configs["t"]
		change(&changed)
		c.configs["t"] = &changed
		return []meta.Record{meta.ConfigRecord{Resource: meta.Resource{Type: meta.TopicResource, Name: "t"}, Key: "any"}}
	})
}

// addSecondReplica gives topic t, which has only broker 1, a replica on broker 2, and returns it when it has the same batches.
func (c *cluster) addSecondReplica() *storage.Log {
	c.start(2, vfs.NewMem())
	c.assignReplicas(1, 2)
	c.eventually("the new replica", func() bool { return c.member(2).table.Named("t", 0).Log() != nil })
	c.same("t", c.member(1).table.Named("t", 0).LogEnd())
	return c.member(2).table.Named("t", 0).Log()
}

func (c *cluster) restartCleanly(id int32) {
	m := c.member(id)
	m.stop(true)
	c.start(id, m.fs)
}

func withCluster(t *testing.T, members int, story func(*testing.T, *cluster)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, members)
		defer c.close()
		story(t, c)
	})
}

func compactEagerly(x *TopicConfig) {
	x.Log.Compact, x.Log.DeleteRetention, x.Log.MinDirtyRatio = true, time.Millisecond, 0.01
}

func TestANewReplicaCopiesBatchesAboveTodaysLimits(t *testing.T) {
	withCluster(t, 1, func(t *testing.T, c *cluster) {
		c.topic(1, "t", 1, nil)
		for _, n := range []int{1, 2000, 1, 2000} {
			assert.Must(c.produce(c.member(1), "t", records(t, 0, n)))
		}
		c.reconfigure(func(x *TopicConfig) { x.Log.SegmentBytes, x.MaxMessageBytes = 1000, 500 })

		assert.Equal(t, "segments of the new replica", c.addSecondReplica().SegmentCount(), 4)
	})
}

func TestANewReplicaLearnsOfEarlierCompaction(t *testing.T) {
	withCluster(t, 1, func(t *testing.T, c *cluster) {
		c.topic(1, "t", 1, compactEagerly)
		c.compactOften()
		c.reconfigure(func(x *TopicConfig) { x.Log.Compact = false })
		c.restartCleanly(1)

		assert.Equal(t, "the new replica is compacted below", c.addSecondReplica().CompactedBelow(), 5)
	})
}

func TestAReturningReplicaRevivesNoRecordAfterCompactionHasEnded(t *testing.T) {
	withCluster(t, 2, func(t *testing.T, c *cluster) {
		c.topic(1, "t", 1, compactEagerly)
		c.put("key", []byte("deleted"))
		away := c.member(2)
		away.stop(true)
		c.elect(1, 1, 1)
		c.assignReplicas(1)
		c.put("key", nil)
		c.compactOften()
		c.reconfigure(func(x *TopicConfig) { x.Log.Compact = false })
		c.restartCleanly(1)

		c.assignReplicas(1, 2)
		c.elect(1, 1, 1)
		c.start(2, away.fs)
		c.same("t", 7)
		assert.Equal(t, "its values", servedValues(t, c.member(2).table.Named("t", 0)), []string{"filler"})
	})
}

func TestANewReplicaRevivesNoProducer(t *testing.T) {
	withCluster(t, 1, func(t *testing.T, c *cluster) {
		c.topic(1, "t", 1, func(x *TopicConfig) { x.Log.Delete, x.Log.ProducerExpiry = false, time.Minute })
		for producer := range int64(3) {
			b := batch.NewBuilder(batch.None)
			b.SetProducer(producer, 0, 0)
			b.Append(1, nil, []byte("old"))
			assert.Must(c.produce(c.member(1), "t", built(t, b)))
			assert.Must(c.member(1).table.Named("t", 0).Log().Retain(steady.At(time.Now())))
			time.Sleep(time.Minute)
		}

		producers := assert.Must(c.addSecondReplica().Producers())
		if len(producers) != 1 || producers[0].ProducerID != 2 {
			t.Errorf("the new replica has the producers %+v, want only the live one, 2", producers)
		}
	})
}
