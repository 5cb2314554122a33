// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"strings"
	"testing"

	"gregor/broker/brokertest"
)

// The first use of groups on a new cluster works: their coordinator is made
// then.
func TestGroupsOfANewCluster(t *testing.T) {
	t.Parallel()
	b := brokertest.Start(t)
	b.Topic("orders", 1)
	out, complaints, status := run(t, "kafka-consumer-groups", "--bootstrap-server", b.Addr(), "--reset-offsets",
		"--group", "billing", "--topic", "orders", "--to-latest", "--execute")
	if status != 0 || !strings.HasSuffix(out, "billing         orders          0          0\n") {
		t.Errorf("status %d\n%s%s", status, out, complaints)
	}
}
