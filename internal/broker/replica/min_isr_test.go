// SPDX-License-Identifier: Apache-2.0

package replica

import (
	"testing"
	"time"

	"gregor/internal/broker/meta"
	"gregor/internal/testing/assert"
)

// withUncommittedRecord returns node 1's replica of the topic "t", whose second record no other replica has.
func (c *cluster) withUncommittedRecord(minISR int) *Partition {
	c.topic(1, "t", 1, func(x *TopicConfig) { x.MinISR = minISR })
	p := c.member(1).table.Named("t", 0)
	assert.Must(c.produce(c.member(1), "t", records(c.t, 0, 1)))
	c.link(2, 1, false)
	c.link(3, 1, false)
	time.Sleep(time.Second)

	assert.Must(p.Append(records(c.t, 0, 1), -1, AppendOptions{ExpectedEpoch: NoEpoch}))
	time.Sleep(time.Second)
	return p
}

// leaveAlone sets the minimum of "t", and leaves node 1 alone in its ISR. The nodes get both in one delta.
func (c *cluster) leaveAlone(minISR int, addedEpochs int32) {
	c.commit(func(img *meta.Image) []meta.Record {
		changed := *c.configs["t"]
		changed.MinISR = minISR
		c.configs["t"] = &changed

		p := *img.Partition("t", 0)
		p.ISR, p.ELR = []int32{1}, []int32{2, 3}
		p.LeaderEpoch += addedEpochs
		p.PartitionEpoch++
		return []meta.Record{
			meta.ConfigRecord{Resource: meta.Resource{Type: meta.TopicResource, Name: "t"}, Key: "any"},
			meta.PartitionRecord{Topic: meta.UUID{1}, Partition: p},
		}
	})
}

func TestARaisedMinimumHoldsForTheStateOfTheSameDelta(t *testing.T) {
	t.Parallel()
	for name, addedEpochs := range map[string]int32{"in the same leader epoch": 0, "in a new leader epoch": 1} {
		t.Run(name, func(t *testing.T) {
			withCluster(t, 3, func(t *testing.T, c *cluster) {
				p := c.withUncommittedRecord(1)
				c.leaveAlone(2, addedEpochs)
				assert.Equal(t, "the high watermark beside an ELR", p.HighWatermark(), 1)

				c.reconfigure(func(x *TopicConfig) { x.MinISR = 1 })
				assert.Equal(t, "the high watermark with the old minimum", p.HighWatermark(), 2)
			})
		})
	}
}

// A step that has waited for an unresponsive disk reads the newest configuration. A later step may still have to depose the leader.
func TestALoweredMinimumWaitsForItsStep(t *testing.T) {
	withCluster(t, 3, func(t *testing.T, c *cluster) {
		p := c.withUncommittedRecord(2)
		c.leaveAlone(2, 0)
		c.reconfigureOnly(p, func(x *TopicConfig) { x.MinISR = 1 })
		assert.Equal(t, "the high watermark beside an ELR", p.HighWatermark(), 1)
	})
}
