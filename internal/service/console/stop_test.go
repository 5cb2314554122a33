// SPDX-License-Identifier: Apache-2.0

package console

import (
	"testing"

	"gregor/broker/brokertest"
)

func TestTheConsoleSaysWhatAStopWouldDo(t *testing.T) {
	t.Parallel()
	c := brokertest.StartCluster(t, 3, brokertest.Override("min.insync.replicas=2"))
	v := consoleBeside(t, c.Broker(1)).visit().withChanges()
	v.call("topic/create?apply", `{"topic":"safe","partitions":"3"}`)
	v.await("broker", `{"broker":2}`, `"replicas":3`, "no partition would go offline or refuse writes", `"stopHarms":false`)

	v.call("topic/create?apply", `{"topic":"pairs","partitions":"3","replicas":"2"}`)
	v.call("topic/create?apply", `{"topic":"jobs","partitions":"3","replicas":"1"}`)
	v.await("broker", `{"broker":2}`, "0 whose replicas are down or behind, and 3 with too few replicas", `"stopHarms":true`)
	v.await("overview", `{}`, "topic_unreplicated", "gregor cluster balance --topic jobs --replicas 3 --execute")

	c.Broker(3).Stop()
	v.await("broker", `{"broker":2}`, "4 whose replicas are down or behind, and 2 with too few replicas", "would lose their majority")
}
