// SPDX-License-Identifier: Apache-2.0

package node

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/base/vfs"
	"gregor/internal/config"
	"gregor/internal/testing/assert"
)

// A write that hangs holds mutexes, under which simulated time stands still. So this test has real nodes. Their disks count
// as hanging only after an hour, so nothing else closes the producer's connection.
func TestALeaderWhoseWritesHangSendsItsProducersAway(t *testing.T) {
	t.Parallel()
	for name, metadataDir := range map[string]string{"own disk for metadata": "/meta", "one disk": "/data"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			v := newVoters(t, 3)
			defer v.close()
			disk := vfs.NewFaulty(v.disks[2])
			v.disks[2] = disk
			v.startAllWhole("metadata.log.dir="+metadataDir, "min.insync.replicas=2", "replica.lag.time.max.ms=10800000")
			v.await("three brokers", func(n *Node) bool { return inService(n) == 3 })

			// This client never gives up a request by itself.
			client := assert.Must(kgo.NewClient(kgo.SeedBrokers(v.addrs[2]), kgo.RecordPartitioner(kgo.ManualPartitioner()),
				kgo.ProduceRequestTimeout(time.Hour), kgo.MetadataMinAge(50*time.Millisecond)))
			defer client.Close()
			settings := map[string]*string{config.TopicFlushReplicas: new(config.FlushAllButOne)}
			assert.Must(kadm.NewClient(client).CreateTopic(t.Context(), 3, 3, settings, "t"))
			v.await("the topic", func(n *Node) bool { return n.Image().Topic("t") != nil })
			produceToEach(v, client, "t", 3)

			defer hangBelow(disk, "/data")()
			produceToEach(v, client, "t", 3)
			v.await("other leaders in the answers to clients", func(n *Node) bool { return leadsNothing(n.health.served.Image(), 3) })
		})
	}
}
