// SPDX-License-Identifier: Apache-2.0

package console

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/broker/brokertest"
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
	if body := v.call("topic/groups", `{"topic":"unread"}`, "Not assigned"); !lacksAny(body, []string{`"wait":360`}) {
		t.Errorf("the waiting time is that of the other topic: %s", body)
	}
}
