// SPDX-License-Identifier: Apache-2.0

package brokertest

import (
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/testing/assert"
)

func TestHelpersAndALostResponse(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 3, FastDefaults(), ApplicationOnly(), ReportOnFailure(), DiskSize(64<<20))
	c.Topic("orders", 2)
	leader := c.MoveLeader("orders", 0, c.Broker(2))
	assert.Equal(t, "the leader", leader.ID(), 2)
	for _, b := range c.Brokers() {
		b.Fail(kmsg.Produce, kerr.InvalidRecord, -1)
		b.LoseResponse(kmsg.Produce, 1) // It replaces the failure.
	}
	c.SendTo("orders", 1, kgo.StringRecord("helper"))

	app := assert.Must(kgo.NewClient(kgo.SeedBrokers(c.Addrs()...), kgo.DisableIdempotentWrite(), kgo.MetadataMinAge(10*time.Millisecond),
		kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ConsumerGroup("billing"), kgo.ConsumeTopics("orders"), kgo.DisableAutoCommit()))
	defer app.Close()
	assert.NoError(t, app.ProduceSync(t.Context(), &kgo.Record{Topic: "orders"}).FirstErr())
	assert.Equal(t, "the records", len(c.WaitForRecords("orders", 3)), 3)
	c.ClearFaults()
	c.WaitForFaults()

	c.WaitForGroup("billing", 1)
	assert.NoError(t, app.CommitRecords(t.Context(), c.Records("orders")...))
	c.WaitUntilConsumed("billing", "orders")
	assert.Equal(t, "the expelled members", leader.Expel("billing"), 1)
	if report := c.Report(); !strings.Contains(report, "lose the response to Produce at node 2: hit 1 of 1 request") {
		t.Errorf("the report lacks the fault:\n%s", report)
	}
}

func TestFaultsHitHelpersWithoutTheOption(t *testing.T) {
	t.Parallel()
	b := Start(t)
	b.Drop(kmsg.Produce, 1)
	b.Send("orders", kgo.StringRecord("a"))
	b.WaitForFaults()
}

func TestASharedBrokerForAnApplication(t *testing.T) {
	t.Parallel()
	b := Start(t, ForApplication())
	b.Drop(kmsg.Produce, -1) // It spares Send.
	b.Send("orders", kgo.StringRecord("a"))
	b.ClearFaults()
	app := assert.Must(kgo.NewClient(kgo.SeedBrokers(b.Addr()), kgo.ConsumerGroup("billing"), kgo.ConsumeTopics("orders"),
		kgo.DisableAutoCommit()))
	defer app.Close()
	b.WaitForGroup("billing", 1)

	b.Reset()
	assert.Equal(t, "the offsets", b.Offsets("billing"), []Offset{{Topic: "orders", Committed: 1, End: 1}})
	b.DeleteTopic("orders")
	b.Topic("orders", 1)
}

func TestSendWritesOnceDespiteFaults(t *testing.T) {
	t.Parallel()
	b := Start(t)
	b.Fail(kmsg.InitProducerID, kerr.CoordinatorLoadInProgress, 1)
	b.LoseResponse(kmsg.Produce, 2)
	records := []*kgo.Record{kgo.StringRecord("a"), kgo.StringRecord("b")}
	b.Send("orders", records...)
	assert.Equal(t, "the second offset", records[1].Offset, 1)
	assert.Equal(t, "the records", len(b.Records("orders")), 2)
}
