// SPDX-License-Identifier: Apache-2.0

package cluster

import (
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/client"
	"gregor/internal/testing/assert"
)

// A follower that lags and gets no records is reported with its leader, unless another of its replicas
// makes progress with the same leader.
func TestStalledReplicas(t *testing.T) {
	t.Parallel()
	at := func(i int32) client.TopicPartition { return client.TopicPartition{Topic: "t", Partition: i} }
	v := &clusterView{
		Brokers: []brokerView{{1, "h:1", "", false}, {2, "h:2", "", false}, {3, "h:3", "", false}},
		dirs:    map[int32][]dirView{},
		logs: map[client.TopicPartition]map[int32]logView{
			at(0): {1: {bytes: 5000}, 2: {bytes: 4000}, 3: {bytes: 4000}},
			at(1): {1: {bytes: 5000}, 3: {bytes: 5000}, 2: {bytes: 10}},
			at(2): {3: {bytes: 5000}, 2: {bytes: 4000}},
		},
		Partitions: []partitionView{
			{TopicPartition: at(0), Leader: 1, Replicas: []int32{1, 2, 3}, ISR: []int32{1}},
			{TopicPartition: at(1), Leader: 1, Replicas: []int32{1, 2, 3}, ISR: []int32{1}},
			{TopicPartition: at(2), Leader: 3, Replicas: []int32{3, 2}, ISR: []int32{3}},
		},
	}
	later := map[client.TopicPartition]map[int32]logView{
		at(0): {1: {bytes: 6000}, 2: {bytes: 4000}, 3: {bytes: 4000}},
		at(1): {1: {bytes: 5000}, 2: {bytes: 10}, 3: {bytes: 5000}},
		at(2): {3: {bytes: 5000}, 2: {bytes: 4500}},
	}
	v.markStalled(later)
	want := []string{
		"broker 2 gets no records from broker 1, although both respond here: check the network from broker 2 to h:1, and the disks of broker 2",
		"broker 3 gets no records from broker 1, although both respond here: check the network from broker 3 to h:1, and the disks of broker 3",
	}
	if got := v.stalledMessages(); !slices.Equal(got, want) {
		t.Errorf("%q", got)
	}
	if why := v.outOfSyncReason(v.Partitions[0], 2); why != "broker 2 gets no records from broker 1, 1000 B behind" {
		t.Error(why)
	}
	if why := v.outOfSyncReason(v.Partitions[2], 2); why != "broker 2 is catching up, 1000 B behind" {
		t.Error(why)
	}
	// If a directory has failed, a missing log was probably there.
	v.dirs[2] = []dirView{{path: "/gone", failed: true}}
	delete(v.logs[at(2)], 2)
	if why := v.outOfSyncReason(v.Partitions[2], 2); why != "broker 2 has lost a log directory, and has no log of the partition" {
		t.Error(why)
	}
	// A full disk is a reason of its own; a broker that is down, too.
	v.dirs[2] = []dirView{{path: "/full", total: 100 << 20}}
	v.Brokers[2].Fenced = true
	v.markStalled(later)
	if got := v.stalledMessages(); len(got) != 0 {
		t.Errorf("%q", got)
	}
}

// Only the replicas in the full directory of a broker cannot catch up.
func TestAReplicaOnAFullDiskIsNotSaidToCatchUp(t *testing.T) {
	t.Parallel()
	v := &clusterView{
		Brokers: []brokerView{{ID: 1}, {ID: 2}},
		dirs:    map[int32][]dirView{},
		logs:    map[client.TopicPartition]map[int32]logView{},
	}
	cases := []struct {
		topic string
		free  int64
		want  string
	}{
		{"full", 0, "broker 2 waits for space on its full disk, 7 records behind"},
		{"roomy", 50 << 30, "broker 2 is catching up, 7 records behind"},
	}
	for _, c := range cases {
		logs := []kmsg.DescribeLogDirsResponseDirTopicPartition{{OffsetLag: 7}}
		topics := []kmsg.DescribeLogDirsResponseDirTopic{{Topic: c.topic, Partitions: logs}}
		v.addLogDir(2, kmsg.DescribeLogDirsResponseDir{TotalBytes: 100 << 30, UsableBytes: c.free, Topics: topics})
	}

	for _, c := range cases {
		p := partitionView{TopicPartition: client.TopicPartition{Topic: c.topic}, Leader: 1, Replicas: []int32{1, 2}, ISR: []int32{1}}
		assert.Equal(t, "the reason for "+c.topic, v.outOfSyncReason(p, 2), c.want)
	}
}
