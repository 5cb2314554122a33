// SPDX-License-Identifier: Apache-2.0

package integration

import (
	"fmt"
	"io"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/brokertest"
	"gregor/internal/client"
	"gregor/internal/testing/await"
)

// lastHeartbeat is the broker that has answered it.
type lastHeartbeat struct{ atomic.Int32 }

func (h *lastHeartbeat) OnBrokerE2E(broker kgo.BrokerMetadata, key int16, e kgo.BrokerE2E) {
	if kmsg.Key(key) == kmsg.ConsumerGroupHeartbeat && e.Err() == nil {
		h.Store(broker.NodeID)
	}
}

// The member is paused, so no failed fetch makes it refresh its metadata.
func TestMemberFindsItsNextCoordinator(t *testing.T) {
	t.Parallel()
	c := brokertest.StartCluster(t, 3, brokertest.Override("offsets.topic.num.partitions=1"),
		brokertest.Override("group.consumer.min.heartbeat.interval.ms=100"), brokertest.Override("group.consumer.heartbeat.interval.ms=100"))
	opts, _, err := client.Properties{
		"bootstrap.servers": strings.Join(c.Addrs(), ","), "group.id": "g", "group.protocol": "consumer",
		"enable.auto.commit": "false",
	}.ConsumerOptions(io.Discard)
	if err != nil {
		t.Fatal(err)
	}
	c.Topic("t", 1)
	var last lastHeartbeat
	member, err := kgo.NewClient(append(opts, kgo.ConsumeTopics("t"), kgo.WithHooks(&last))...)
	if err != nil {
		t.Fatal(err)
	}
	defer member.Close()
	member.PauseFetchTopics("t")
	awaitOtherThan := func(old int32) int32 {
		await.Until(t, "heartbeats go to another broker", func() (bool, string) {
			return last.Load() != old, fmt.Sprint("the last one went to ", old)
		})
		return last.Load()
	}
	awaitOtherThan(0)
	time.Sleep(time.Second) // for the refreshes that follow the assignment
	first := last.Load()
	c.Broker(first).Kill()
	awaitOtherThan(first)
}
