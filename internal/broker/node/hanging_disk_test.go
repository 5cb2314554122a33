// SPDX-License-Identifier: Apache-2.0

package node

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/base/vfs"
	"gregor/internal/broker/replica"
	"gregor/internal/diagnose/condition"
	"gregor/internal/testing/assert"
)

// A write that hangs holds mutexes, under which simulated time stands still. So this test has real nodes.
func TestBrokerWhoseDiskHangsInAWriteKeepsNoClient(t *testing.T) {
	t.Parallel()
	for name, metadataDir := range map[string]string{"own disk for metadata": "/meta", "one disk": "/data"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			hangInAWrite(t, metadataDir)
		})
	}
}

func hangInAWrite(t *testing.T, metadataDir string) {
	v := newVoters(t, 3)
	defer v.close()
	disk := vfs.NewFaulty(v.disks[2])
	v.disks[2] = disk
	v.startAllWhole("metadata.log.dir="+metadataDir, "min.insync.replicas=2", "replica.lag.time.max.ms=15000")
	v.await("three brokers", func(n *Node) bool { return inService(n) == 3 })
	witness, victim := v.nodes[0], v.nodes[2]
	v.create(witness, "t", 3, 3)
	v.await("the topic", func(n *Node) bool { return n.Image().Topic("t") != nil })

	// This client never gives up a request by itself.
	client, err := kgo.NewClient(kgo.SeedBrokers(v.addrs[2]), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.ProduceRequestTimeout(time.Hour), kgo.MetadataMinAge(50*time.Millisecond))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	produce := func() { produceToEach(v, client, "t", 3) }
	produce()

	resume := hangBelow(disk, "/data")
	defer resume()
	produce()
	hangs := func(c condition.Condition) bool { return c.Kind == condition.DiskHangs && c.Node == 3 }
	v.await("named and fenced broker", func(n *Node) bool {
		return slices.ContainsFunc(n.Conditions(), hangs) && n.health.served.Image().Broker(3).Fenced
	})
	v.create(witness, "new", 6, 2)
	if !leadsNothing(witness.Image(), 3) {
		t.Error("broker 3 leads a partition, want none")
	}
	if metadataDir != "/data" {
		expectMetadataApplied(v, victim)
	}
	expectWithdrawn(t, victim, client.SeedBrokers()[0])

	resume()
	v.await("ready node with the new topic", func(n *Node) bool { return n.ready() == nil && n.Image().Topic("new") != nil })
	produce()
}

func expectWithdrawn(t *testing.T, n *Node, broker *kgo.Broker) {
	ask := func(req kmsg.Request) kmsg.Response {
		ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
		defer cancel()
		resp, err := broker.RetriableRequest(ctx, req)
		if err != nil {
			t.Fatalf("%T: %v", req, err)
		}
		return resp
	}
	for _, topic := range ask(kmsg.NewPtrMetadataRequest()).(*kmsg.MetadataResponse).Topics {
		if slices.ContainsFunc(topic.Partitions, func(p kmsg.MetadataResponseTopicPartition) bool { return p.Leader == 3 }) {
			t.Errorf("broker 3 names itself as a leader of %s, want another or none", *topic.Topic)
		}
	}
	for i := range int32(3) {
		req := kmsg.NewPtrDescribeProducersRequest()
		req.Topics = []kmsg.DescribeProducersRequestTopic{{Topic: "t", Partitions: []int32{i}}}
		if code := ask(req).(*kmsg.DescribeProducersResponse).Topics[0].Partitions[0].ErrorCode; code != kerr.NotLeaderForPartition.Code {
			t.Errorf("a request for t-%d gets error %d, want NOT_LEADER_OR_FOLLOWER", i, code)
		}
	}
	ask(kmsg.NewPtrDescribeLogDirsRequest())

	if err := n.ready(); err == nil || !strings.Contains(err.Error(), "/data hangs") {
		t.Errorf("readiness = %v, want the disk that hangs", err)
	}
	if families, _ := n.health.gatherer().Gather(); !strings.Contains(fmt.Sprint(families), "kafka_") {
		t.Error("a scrape has only the essential metrics, want all")
	}
}

func hangBelow(disk *vfs.Faulty, dir string) (resume func()) {
	resumed := make(chan struct{})
	disk.Add(vfs.Rule{Before: func(c vfs.Call) {
		if strings.HasPrefix(c.Path, dir) {
			<-resumed
		}
	}})
	return sync.OnceFunc(func() { close(resumed) })
}

func produceToEach(v *voters, client *kgo.Client, topic string, partitions int32) {
	v.t.Helper()
	var delivered atomic.Int32
	for i := range partitions {
		client.Produce(v.t.Context(), &kgo.Record{Topic: topic, Partition: i}, func(_ *kgo.Record, err error) {
			if err == nil {
				delivered.Add(1)
			}
		})
	}
	v.await("delivery to "+topic, func(*Node) bool { return delivered.Load() == partitions })
}

// expectMetadataApplied changes a setting and a quota through a broker whose data disk hangs.
func expectMetadataApplied(v *voters, victim *Node) {
	ctx, cancel := context.WithTimeout(v.t.Context(), 20*time.Second)
	defer cancel()
	_, err := victim.control.client.Do(ctx, &kmsg.AlterClientQuotasRequest{Entries: []kmsg.AlterClientQuotasRequestEntry{{
		Entity: []kmsg.AlterClientQuotasRequestEntryEntity{{Type: "client-id", Name: new("limited")}},
		Ops:    []kmsg.AlterClientQuotasRequestEntryOp{{Key: "producer_byte_rate", Value: 1024}},
	}}})
	assert.NoError(v.t, err)
	v.await("quota", func(n *Node) bool { return n.quotas.Clients.Produce.Enabled() })

	v.configure(victim, "message.max.bytes", "54321")
	v.await("setting", func(*Node) bool { return victim.replicas.table.Named("t", 0).MaxBatch() == 54321 })
}

func TestSecondDiskGoesOnWhileAWriteHangs(t *testing.T) {
	t.Parallel()
	v := newVoters(t, 3)
	defer v.close()
	disk := vfs.NewFaulty(v.disks[2])
	v.disks[2] = disk
	v.startAllWhole("log.dirs=/data,/more", "metadata.log.dir=/data", "min.insync.replicas=2", "replica.lag.time.max.ms=15000")
	v.await("three brokers", func(n *Node) bool { return inService(n) == 3 })
	witness, victim := v.nodes[0], v.nodes[2]
	v.create(witness, "t", 12, 3)
	v.create(witness, "old", 4, 3)
	v.await("the topics", func(n *Node) bool { return n.Image().Topic("old") != nil })

	client, err := kgo.NewClient(kgo.SeedBrokers(v.addrs[2]), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.ProduceRequestTimeout(time.Hour), kgo.MetadataMinAge(50*time.Millisecond))
	assert.NoError(t, err)
	defer client.Close()
	produceToEach(v, client, "t", 12)

	// Followers that have moved must not share a fetcher with their former directory.
	for i := range int32(6) {
		p, dirs := victim.replicas.table.Named("t", i), victim.replicas.table.Dirs()
		other := dirs[1-slices.Index(dirs, p.Log().Dir())]
		assert.NoError(t, victim.replicas.table.Move(p, other))
		v.await("move", func(n *Node) bool { return n.Image().Partition("t", i).Dir(3) == other.ID() })
	}
	produceToEach(v, client, "t", 12)

	resume := hangBelow(disk, "/more")
	defer resume()
	v.create(witness, "early", 6, 3) // The hang is not known yet, so some of these logs are to be made there.
	produceToEach(v, client, "t", 12)
	_, err = witness.control.client.Do(t.Context(), &kmsg.DeleteTopicsRequest{TopicNames: []string{"old"}})
	assert.NoError(t, err)
	expectMetadataApplied(v, victim)

	v.create(witness, "single", 6, 1)
	produceToEach(v, client, "single", 6)
	produceToEach(v, client, "early", 6)
	inSyncOn := func(dirs ...string) func(*Node) bool {
		return func(n *Node) bool {
			return !slices.ContainsFunc(victim.replicas.table.All(), func(p *replica.Partition) bool {
				state := n.Image().Partition(p.Topic(), p.Index())
				return state == nil || state.InSync(3) != (p.Log() != nil && slices.Contains(dirs, p.Log().Dir().Path()))
			})
		}
	}
	produceToEach(v, client, "t", 12)
	v.await("ISRs with exactly the replicas of the healthy disk", inSyncOn("/data"))
	v.await("ready node", func(n *Node) bool { return n.ready() == nil })

	resume()
	v.await("all replicas in sync", inSyncOn("/data", "/more"))
	if slices.ContainsFunc(victim.replicas.table.All(), func(p *replica.Partition) bool { return p.Log() == nil }) {
		t.Error("a partition has no log after the hang")
	}
	for _, dir := range victim.dirs.All() {
		if logs := fmt.Sprint(dir.Logs()); strings.Contains(logs, "old") {
			t.Errorf("%s has %s, want no log of the deleted topic", dir.Path(), logs)
		}
	}
}
