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
	"gregor/internal/diagnose/condition"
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
	client, err := kgo.NewClient(kgo.SeedBrokers(v.addrs[2]), kgo.DefaultProduceTopic("t"), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.ProduceRequestTimeout(time.Hour), kgo.MetadataMinAge(50*time.Millisecond))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	produce := func() {
		var delivered atomic.Int32
		for i := range int32(3) {
			client.Produce(t.Context(), &kgo.Record{Partition: i}, func(_ *kgo.Record, err error) {
				if err == nil {
					delivered.Add(1)
				}
			})
		}
		v.await("delivery", func(*Node) bool { return delivered.Load() == 3 })
	}
	produce()

	resumed := make(chan struct{})
	resume := sync.OnceFunc(func() { close(resumed) })
	defer resume()
	disk.Add(vfs.Rule{Before: func(c vfs.Call) {
		if strings.HasPrefix(c.Path, "/data") {
			<-resumed
		}
	}})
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
		v.await("new topic for clients", func(n *Node) bool { return n.health.served.Image().Topic("new") != nil })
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
