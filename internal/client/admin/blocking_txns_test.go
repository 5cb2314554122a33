// SPDX-License-Identifier: Apache-2.0

package admin_test

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/brokertest"
	. "gregor/internal/client/admin"
	"gregor/internal/testing/await"
)

// awaitBrokers waits until the fixture's broker names that many brokers to clients.
func (f *fixture) awaitBrokers(want int) {
	seed := f.connect().SeedBrokers()[0]
	await.Until(f.t, fmt.Sprintf("broker %d names %d brokers", f.ID(), want), func() (bool, string) {
		resp, err := kmsg.NewPtrMetadataRequest().RequestWith(f.ctx, seed)
		f.check(err)
		return len(resp.Brokers) == want, fmt.Sprint(resp.Brokers)
	})
}

// The remaining brokers list their transactions without an error, so only the missing leader shows that some are not listed.
func TestTxnDoesNotHangWhileItsCoordinatorHasNoLeader(t *testing.T) {
	t.Parallel()
	c := brokertest.StartCluster(t, 3,
		brokertest.Override("transaction.state.log.replication.factor=1"), brokertest.Override("transaction.state.log.min.isr=1"))
	c.Topic("orders", 1)
	f := &fixture{Broker: c.Broker(1), t: t, ctx: t.Context()}
	billing := f.connect(kgo.TransactionalID("billing"), kgo.TransactionTimeout(10*time.Minute))
	f.check(billing.BeginTransaction())
	f.produce(billing, 0, 1)
	coordinator := kadm.NewClient(billing).FindTxnCoordinators(f.ctx, "billing")["billing"]
	f.check(coordinator.Err)

	c.Broker(coordinator.NodeID).Stop()
	for _, b := range c.Brokers() {
		if b.ID() != coordinator.NodeID {
			f.Broker = b
			f.awaitBrokers(2)
		}
	}
	observer := kadm.NewClient(f.connect(kgo.MetadataMinAge(10 * time.Millisecond)))
	set := kadm.TopicsSet{"orders": {0: {}}}
	await.Until(t, "the missing coordinator is reported", func() (bool, string) {
		list, err := BlockingTxns(f.ctx, observer, set)
		if err == nil {
			t.Fatalf("blocking transactions without the coordinator = %+v, want %v", list, kerr.CoordinatorNotAvailable)
		}
		return errors.Is(err, kerr.CoordinatorNotAvailable), err.Error()
	})

	surveyed, err := SurveyBlockingTxns(f.ctx, observer, set)
	if err != nil || len(surveyed) != 1 || surveyed[0].State != "unknown" || surveyed[0].StableOffset != 0 {
		t.Errorf("the survey without the coordinator = %+v (%v), want a transaction at offset 0 in the state unknown", surveyed, err)
	}

	c.Restart()
	await.Until(t, "the coordinator knows the transaction again", func() (bool, string) {
		list, err := BlockingTxns(f.ctx, observer, set)
		return len(list) == 1 && list[0].ID == "billing" && list[0].State == "Ongoing", fmt.Sprint(list, err)
	})
}

func TestSurveyShowsHoldersBesideAPartitionWithoutALeader(t *testing.T) {
	t.Parallel()
	c := brokertest.StartCluster(t, 3, brokertest.Override("transaction.state.log.num.partitions=1"))
	f := &fixture{Broker: c.Broker(1), t: t, ctx: t.Context()}
	create := kmsg.NewPtrCreateTopicsRequest()
	create.Topics = []kmsg.CreateTopicsRequestTopic{{
		Topic: "orders", NumPartitions: -1, ReplicationFactor: -1,
		ReplicaAssignment: []kmsg.CreateTopicsRequestTopicReplicaAssignment{{Replicas: []int32{1}}, {Partition: 1, Replicas: []int32{3}}},
	}}
	_, err := create.RequestWith(f.ctx, f.connect())
	f.check(err)
	c.Await()
	billing := f.connect(kgo.TransactionalID("billing"), kgo.TransactionTimeout(10*time.Minute))
	f.check(billing.BeginTransaction())
	f.produce(billing, 0, 2)

	c.Broker(3).Stop()
	observer := kadm.NewClient(f.connect(kgo.MetadataMinAge(10 * time.Millisecond)))
	const want = "0: billing, Ongoing, 2 behind; 1: producer -1, unknown, -1 behind; "
	await.Until(t, "the survey is "+want, func() (bool, string) {
		list, err := SurveyBlockingTxns(f.ctx, observer, kadm.TopicsSet{"orders": {0: {}, 1: {}}})
		got := ""
		for _, h := range list {
			got += fmt.Sprintf("%d: %s, %s, %d behind; ", h.Partition, h.Name(), h.State, h.Behind)
		}
		return got == want, fmt.Sprint(got, err)
	})
}
