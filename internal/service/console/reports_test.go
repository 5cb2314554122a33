// SPDX-License-Identifier: Apache-2.0

package console

import (
	"context"
	"fmt"
	"maps"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/broker/brokertest"
	"gregor/internal/client"
	"gregor/internal/client/admin"
	"gregor/internal/testing/await"
)

// awaitSums waits until the gauges, without those of internal topics, add up over the brokers as wanted.
func awaitSums(t *testing.T, want map[string]float64, brokers ...*brokertest.Broker) {
	t.Helper()
	await.Until(t, fmt.Sprint("the sums are ", want), func() (bool, string) {
		sums := map[string]float64{}
		for _, b := range brokers {
			families, err := b.Services().Metrics().(prometheus.Gatherer).Gather()
			if err != nil {
				return false, err.Error()
			}
			for _, family := range families {
				for _, m := range family.GetMetric() {
					if _, wanted := want[family.GetName()]; wanted && !strings.Contains(m.String(), `"__`) {
						sums[family.GetName()] += m.GetGauge().GetValue()
					}
				}
			}
		}
		return maps.Equal(sums, want), fmt.Sprint(sums)
	})
}

func TestReportsOfThreeNodesAndOfTheLastOne(t *testing.T) {
	t.Parallel()
	c := brokertest.StartCluster(t, 3, brokertest.Override("min.insync.replicas=2"), brokertest.Override("offsets.topic.num.partitions=6"))
	c.Topic("t", 6)
	f := consoleBeside(t, c.Broker(1))
	f.commit("g", "t", 0)
	for partition := range int32(6) {
		f.write(f.client, &kgo.Record{Topic: "t", Partition: partition})
	}
	f.check(admin.SetOffsets(t.Context(), f.client, "g", false, map[client.TopicPartition]int64{
		{Topic: "t", Partition: 1}: 0, {Topic: "t", Partition: 2}: 0, {Topic: "t", Partition: 3}: 0, {Topic: "t", Partition: 4}: 0,
	}))
	awaitSums(t, map[string]float64{
		"kafka_consumergroup_lag": 5 - 1, "kafka_consumergroup_lag_sum": 5, "kafka_topic_partitions": 6,
		"kafka_topic_partition_replicas": 18, "kafka_topic_partition_current_offset": 6, "kafka_brokers": 3, "kafka_broker_info": 3,
	}, c.Brokers()...)
	f.commit("ahead", "t", 9)
	awaitSums(t, map[string]float64{"gregor_group_beyond_end_partitions": 1}, c.Brokers()...)

	c.Broker(3).Kill()
	c.Broker(2).Kill()
	v := f.visit()
	if page := v.await("overview", `{}`, "no_majority", `"lost":-1`); strings.Contains(page, `"nodes":[1]`) {
		t.Errorf("the survivor is blamed: %s", page)
	}
	v.call("status", `{}`, `"incomplete":["groups"`)
	if list := v.call("topics", `{"show":"internal"}`, `"groups":-1`); strings.Contains(list, `"groups":0`) {
		t.Errorf("the groups of a topic are counted without their coordinators: %s", list)
	}
	v.expect(503, "group", `{"group":"other"}`, "unknown")
}

func TestDeletedRecordsAndLeftTopicAreNamed(t *testing.T) {
	t.Parallel()
	for protocol, options := range map[string][]kgo.Opt{"classic": nil, "consumer": {kgo.ServerSideBalancer()}} {
		t.Run(protocol, func(t *testing.T) {
			t.Parallel()
			f := startFixture(t, brokertest.Override("gregor.console.tolerance.ms=100"))
			f.broker.Topic("t", 1)
			f.broker.Topic("next", 1)
			f.produce("t", "a", "b", "c", "d", "e")
			f.commit("g", "t", 1)
			v := f.visit().withChanges()
			v.await("topic/truncate?apply=t", `{"topic":"t","partition":"0","before":"4"}`)
			v.await("overview", `{}`, "group_overtaken", "3 records", "Unread records were deleted")
			awaitSums(t, map[string]float64{"gregor_group_deleted_unread_records": 3}, f.broker)
			f.wantLagParts(t.Context(), 3, 0)

			f.newClient(append(options, kgo.ConsumerGroup("g"), kgo.ConsumeTopics("next"))...)
			v.await("groups", `{}`, "Lag in a topic that it has left")
			if page := v.call("overview", `{}`, `"groupsBehind":0`); strings.Contains(page, "group_overtaken") {
				t.Errorf("a topic that the group has left is still a cause: %s", page)
			}
			awaitSums(t, map[string]float64{"gregor_group_topic_unsubscribed": 1}, f.broker)
			f.wantLagParts(t.Context(), 0, 4)
		})
	}
}

func TestOffsetBeyondTheEndIsNamed(t *testing.T) {
	t.Parallel()
	f := startFixture(t, brokertest.Override("gregor.console.tolerance.ms=100"))
	f.broker.Topic("t", 1)
	f.produce("t", "a", "b")
	f.commit("g", "t", 900)
	v := f.visit()
	v.await("overview", `{}`, "group_beyond_end", "group seek g --topic t --partition 0")
	v.await("groups", `{}`, "Offset beyond the end")
	v.await("group/partitions", `{"group":"g"}`, "Offset beyond the end", "gregor group seek")

	f.commit("g", "t", 2)
	v.await("groups", `{}`, "No members")
}

func TestDeletedJobsOfAShareGroupAreNamed(t *testing.T) {
	t.Parallel()
	f := startFixture(t, brokertest.Override("share.coordinator.state.topic.num.partitions=1"))
	f.broker.Topic("jobs", 1)
	f.produce("jobs", "a", "b", "c", "d", "e")
	for group, start := range map[string]int64{"behind": 1, "ahead": 4} {
		await.Until(t, "the group has a start offset", func() (bool, string) {
			err := client.AlterShareOffsets(t.Context(), f.client, group, map[client.TopicPartition]int64{{Topic: "jobs"}: start})
			return err == nil, fmt.Sprint(err)
		})
	}
	v := f.visit().withChanges()
	v.await("topic/truncate?apply=jobs", `{"topic":"jobs","partition":"0","before":"4"}`)
	if page := v.await("overview", `{}`, "before group behind finished them", "3 records"); strings.Contains(page, "group ahead") {
		t.Errorf("a group that has lost nothing is named: %s", page)
	}
	awaitSums(t, map[string]float64{"gregor_group_deleted_unread_records": 3}, f.broker)

	// A consumer moves the stored state past the deleted records.
	f.check(f.newClient(kgo.ShareGroup("behind"), kgo.ConsumeTopics("jobs")).PollFetches(t.Context()).Err())
	await.Until(t, "the stored state has moved", func() (bool, string) {
		g, err := admin.GroupWithLag(t.Context(), f.client, "behind")
		return err == nil && g.Deleted() == 0, fmt.Sprint(err)
	})
	v.await("groups", `{"show":"share"}`, `"members":1`, "Unread records were deleted")
	awaitSums(t, map[string]float64{"gregor_group_deleted_unread_records": 3}, f.broker)
}

func TestAGroupThatHoldsRecordsIsNamed(t *testing.T) {
	t.Parallel()
	f := startFixture(t, brokertest.Override("log.retention.check.interval.ms=50"))
	_, err := kadm.NewClient(f.client).CreateTopic(t.Context(), 1, 1, map[string]*string{"gregor.retention.groups": new("workers")}, "jobs")
	f.check(err)
	f.produce("jobs", "a", "b", "c")
	v := f.visit().withChanges()
	const change = `{"kind":"topic","name":"jobs","setting":"gregor.retention.groups","value":"wrokers"}`
	v.await("configs/set", change, "There is no group wrokers")
	v.call("configs/set?apply", change)

	v.await("topics", `{}`, `"waitsForGroups":true`)
	v.await("topic/unfinished", `{"topic":"jobs"}`, "group wrokers held 3 records")
	v.await("overview", `{}`, "retention_waits", "gregor topic show jobs")
	v.await("topic/truncate", `{"topic":"jobs"}`, "wrokers loses up to 3 unfinished records")
	families, err := f.broker.Services().Metrics().(prometheus.Gatherer).Gather()
	f.check(err)
	for _, family := range families {
		if family.GetName() == "gregor_retention_held_bytes" && family.GetMetric()[0].GetGauge().GetValue() > 0 {
			return
		}
	}
	t.Error("no metric has the size of the held records")
}

// wantLagParts checks what the commands say of the group g.
func (f *fixture) wantLagParts(ctx context.Context, deleted, left int64) {
	g, err := admin.GroupWithLag(ctx, f.client, "g")
	f.check(err)
	if g.Deleted() != deleted || g.LagOfLeftTopics() != left {
		f.t.Errorf("deleted = %d, lag of left topics = %d, want %d and %d", g.Deleted(), g.LagOfLeftTopics(), deleted, left)
	}
}
