// SPDX-License-Identifier: Apache-2.0

package cluster

import (
	"slices"
	"testing"

	"gregor/internal/client"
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
			at(0): {1: {5000, 0}, 2: {4000, 0}, 3: {4000, 0}}, at(1): {1: {5000, 0}, 3: {5000, 0}, 2: {10, 0}},
			at(2): {3: {5000, 0}, 2: {4000, 0}},
		},
		Partitions: []partitionView{
			{TopicPartition: at(0), Leader: 1, Replicas: []int32{1, 2, 3}, ISR: []int32{1}},
			{TopicPartition: at(1), Leader: 1, Replicas: []int32{1, 2, 3}, ISR: []int32{1}},
			{TopicPartition: at(2), Leader: 3, Replicas: []int32{3, 2}, ISR: []int32{3}},
		},
	}
	later := map[client.TopicPartition]map[int32]logView{
		at(0): {1: {6000, 0}, 2: {4000, 0}, 3: {4000, 0}}, at(1): {1: {5000, 0}, 2: {10, 0}, 3: {5000, 0}},
		at(2): {3: {5000, 0}, 2: {4500, 0}},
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
