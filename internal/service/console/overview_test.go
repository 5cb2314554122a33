// SPDX-License-Identifier: Apache-2.0

package console

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/brokertest"
	"gregor/internal/client"
	"gregor/internal/client/observe"
	"gregor/internal/diagnose"
	"gregor/internal/service/console/area/brokers"
)

func TestNextLimitIsTheDiskThatFillsFirst(t *testing.T) {
	disks := []diagnose.Disk{{Total: 100e9, Free: 50e9}, {Total: 100e9, Free: 20e9}, {Total: 100e9, Free: 72e9}, {Total: 100e9, Free: 30e9}}
	for want, growth := range map[brokers.NextLimit][]float64{
		{Title: "Fullest disk", Value: "18.6 GiB free", Detail: "80 % used on broker 0"}:                              {0, 0, observe.Unknown, 0},
		{Title: "Next disk to fill", Value: "67.1 GiB free", Detail: "28 % used on broker 0, full in about 20 hours"}: {1e5, 0, 1e6, 1e5},
	} {
		s := &observe.Snapshot{Brokers: []observe.Broker{{Broker: diagnose.Broker{Disks: disks}, Growth: growth}}}
		if got := brokers.NextLimits(s); len(got) != 1 || got[0] != want {
			t.Errorf("growth %v: got %v, want %v", growth, got, want)
		}
	}
}

func TestFirstOpeningIgnoresTheServices(t *testing.T) {
	t.Parallel()
	f := startFixture(t, brokertest.Override("group.initial.rebalance.delay.ms=0"),
		brokertest.Override("connect.status.storage.topic=states"))
	f.broker.Topic("_schemas", 1)
	f.broker.Topic("states", 1)
	join := kmsg.NewPtrJoinGroupRequest()
	join.Group, join.ProtocolType, join.InstanceID = "connect-cluster", "connect", new("worker")
	join.SessionTimeoutMillis, join.RebalanceTimeoutMillis = 60_000, 60_000
	join.Protocols = []kmsg.JoinGroupRequestProtocol{{Name: "sessioned"}}
	f.check(client.AwaitCoordinators(t.Context(), f.client, client.GroupCoordinator, join.Group))
	_, err := join.RequestWith(t.Context(), f.client)
	f.check(err)
	f.commit("billing", "states", 0)
	v := f.visit()
	v.await("topics", `{"show":"internal"}`, "_schemas", `"states"`)
	v.await("groups", `{"show":"internal"}`, "connect-cluster")
	v.call("topics", `{}`, `"total":0`)
	v.call("groups", `{}`, `"total":1`, "billing")
	v.call("overview", `{}`, `"servers":"`+f.broker.Addr(), "gregor topic create greetings -b "+f.broker.Addr(), `"groups":1`)
	f.broker.Topic("orders", 1)
	v.await("overview", `{}`, `"firstSteps":[]`, `"topics":1`)
}
