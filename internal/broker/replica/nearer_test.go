// SPDX-License-Identifier: Apache-2.0

package replica

import (
	"testing"
	"testing/synctest"

	"gregor/internal/base/vfs"
	"gregor/internal/broker/replica/partition"
	"gregor/internal/testing/assert"
)

func TestAConsumerIsNotSentToABrokerThatIsOutOfService(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 1)
		defer c.close()
		c.start(2, vfs.NewMem())
		c.topic(1, "t", 1, nil)
		_, err := c.produce(c.member(1), "t", records(t, 0, 10))
		assert.NoError(t, err)
		c.same("t", 10)

		p := c.member(1).table.Named("t", 0)
		isSent := func(epochOfFollower int64) bool {
			p.table.brokers.Store(&map[int32]knownBroker{1: {epoch: 1, rack: "a"}, 2: {epoch: epochOfFollower, rack: "b"}})
			return p.nearer(ReadRequest{Rack: "b"}) != nil
		}
		assert.Equal(t, "a consumer is sent to a follower in service", isSent(2), true)
		assert.Equal(t, "a consumer is sent to a fenced follower that is still in the ISR", isSent(partition.NoBroker), false)
	})
}
