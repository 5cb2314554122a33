// SPDX-License-Identifier: Apache-2.0

package console

import (
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/broker/brokertest"
	"gregor/internal/client/observe"
	"gregor/internal/diagnose"
	"gregor/internal/diagnose/diagnosis"
	"gregor/internal/service/console/area/groups"
)

func TestVerdictIsThatOfTheTopic(t *testing.T) {
	t.Parallel()
	f := startFixture(t, brokertest.Override("gregor.console.tolerance.ms=100"), brokertest.Override("group.initial.rebalance.delay.ms=0"))
	for topic, age := range map[string]time.Duration{"stuck": time.Hour, "unread": 0} {
		f.broker.Topic(topic, 1)
		f.check(f.client.ProduceSync(t.Context(), &kgo.Record{Topic: topic, Timestamp: time.Now().Add(-age)}).FirstErr())
		f.commit("g", topic, 0)
	}
	f.check(f.newClient(kgo.ConsumerGroup("g"), kgo.ConsumeTopics("stuck"), kgo.DisableAutoCommit()).PollFetches(t.Context()).Err())
	v := f.visit()
	v.await("topic/groups", `{"topic":"stuck"}`, "Stuck at one record", `"wait":36`)
	if body := v.call("topic/groups", `{"topic":"unread"}`, "Lag in a topic that it has left"); !lacksAny(body, []string{`"wait":360`}) {
		t.Errorf("the waiting time is that of the other topic: %s", body)
	}
}

func TestSlowGroupHasItsRates(t *testing.T) {
	for _, c := range []struct {
		consumed, produced float64
		hidden, want       string
	}{
		{3100, 4600.4, "", "Slow: reads 3,100 of 4,600 records/s; needs 2 more members"},
		{0.04, 2.55, "", "Slow: reads 0.04 of 2.5 records/s"},
		{3100, 4600, "b", "Slow: needs 2 more members"}, // the rates include another topic
		{0, 0, "", "Slow"},
		{5, 4, "", "Catching up"},
	} {
		g := &observe.Group{Topics: []observe.TopicLag{{Topic: "a", Lag: 5}, {Topic: "b", Lag: 5}}}
		g.Group = diagnose.Group{Members: 4, Partitions: 12, Lag: 10, Consumed: c.consumed, Produced: c.produced, Verdict: diagnosis.Slow}
		if got := groups.RowOf(g, time.Now(), func(topic string) bool { return topic != c.hidden }).State; got != c.want {
			t.Errorf("%v of %v records/s: got %q, want %q", c.consumed, c.produced, got, c.want)
		}
	}
}

func TestLagIsTheSumOfThePartitions(t *testing.T) {
	t.Parallel()
	f := startFixture(t)
	f.broker.Topic("t", 2)
	f.produce("t", "a", "b", "c")
	f.write(f.client, &kgo.Record{Topic: "t", Partition: 1})
	f.commit("g", "t", 1)
	v := f.visit()
	v.await("group", `{"group":"g"}`, `"lag":"2"`)
	v.call("group/partitions", `{"group":"g"}`, `"lag":"2"`, `"lag":"-1"`, "No committed offset", "between 0 and 1 records")
	v.call("group/lag", `{"group":"g"}`, `"lags":[2]`)
	v.call("topics", `{}`, `"records":"4"`)
}

func TestTheLagBeforeTheFirstCommitIsUnknown(t *testing.T) {
	t.Parallel()
	f := startFixture(t, brokertest.Override("group.initial.rebalance.delay.ms=0"))
	f.broker.Topic("t", 2)
	f.produce("t", "a", "b", "c")
	f.write(f.client, &kgo.Record{Topic: "t", Partition: 1})
	stuck := f.newClient(kgo.ConsumerGroup("g"), kgo.ConsumeTopics("t"), kgo.DisableAutoCommit())
	f.check(stuck.PollFetches(t.Context()).Err())
	v := f.visit()
	const group, unknown = `{"group":"g"}`, `"lag":"-1"`
	v.await("group", group, `"members":1`)
	v.call("group", group, unknown)
	if list := v.call("topics", `{}`); strings.Contains(list, `"groups":0`) {
		t.Errorf("a topic that is being read has no groups: %s", list)
	}
	v.await("group", group, "No committed offset")
	v.call("topics", `{}`, `"groups":1`, `"groupsIsPartial":false`)
	v.call("group", group, unknown)
	v.call("group/members", group, unknown)

	f.check(stuck.CommitRecords(t.Context(), &kgo.Record{Topic: "t", Offset: 0, LeaderEpoch: -1}))
	v.await("group", group, `"lag":"2"`, `"lagIsPartial":true`)
	f.check(stuck.CommitRecords(t.Context(), &kgo.Record{Topic: "t", Offset: 2, LeaderEpoch: -1}))
	v.await("group", group, unknown)
	f.check(stuck.CommitRecords(t.Context(), &kgo.Record{Topic: "t", Partition: 1, LeaderEpoch: -1}))
	v.await("group", group, `"lag":"0"`, `"lagIsPartial":false`)
}
