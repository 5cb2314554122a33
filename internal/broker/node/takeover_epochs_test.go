// SPDX-License-Identifier: Apache-2.0

package node

import (
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/broker/storage"
	"gregor/internal/testing/assert"
	"gregor/internal/testing/await"
	"gregor/internal/testing/kafkadir"
)

// The preferred leader has none of the records, and the second replica has only some from before the metadata was rebuilt.
func TestRecordsWithFallingEpochsSurviveReplicationAndAMove(t *testing.T) {
	t.Parallel()
	v := newVoters(t, 0, "broker,controller", "broker,controller", "broker,controller")
	v.more = []string{agreesToTakeover, "log.dirs=/data,/second"}
	defer v.close()
	for i, disk := range v.disks {
		kafkadir.Format(t, disk, "/second", int32(i+1))
		d := kafkadir.Format(t, disk, "/data", int32(i+1))
		for other, addr := range v.addrs {
			d.Metadata(1, kafkadir.Broker(int32(other+1), addr))
		}
		d.Metadata(1, kafkadir.Topic("orders", kafkasTopic), kafkadir.Partition(kafkasTopic, 0, 1, 1, 2, 3))
		d.Log("orders-0", kafkasTopic)
		for run, epoch := range []int32{0, 40, 41, 1}[:2*i] {
			d.Records("orders-0", 0, int64(10*run), int64(10*run+10), epoch, "v")
		}
		d.StopCleanly()
	}

	v.startAllWhole()
	v.await("three replicas in sync, and the preferred leader", func(n *Node) bool {
		p := n.Image().Partition("orders", 0)
		return p != nil && len(p.ISR) == 3 && p.Leader == 1
	})
	leader := v.nodes[0]
	assert.NoError(t, client(t, leader, kgo.DefaultProduceTopic("orders")).ProduceSync(t.Context(), kgo.StringRecord("v40")).FirstErr())

	table := leader.replicas.table
	p, dirs := table.Named("orders", 0), table.Dirs()
	target := dirs[slices.IndexFunc(dirs, func(d *storage.Dir) bool { return d != p.Log().Dir() })]
	assert.NoError(t, table.Move(p, target))
	await.True(t, "the end of the move", func() bool { return p.Log().Dir() == target })
	assert.Equal(t, "the records", valuesOfOrders(t, leader, 41), numbered("v", 0, 41))
}
