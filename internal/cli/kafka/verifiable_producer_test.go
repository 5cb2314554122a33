// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"strings"
	"testing"

	"gregor/broker/brokertest"
)

// Records may be of another time.
func TestVerifiableCreateTime(t *testing.T) {
	t.Parallel()
	b := brokertest.Start(t)
	b.Topic("orders", 1)
	out, complaints, status := run(t, "kafka-verifiable-producer",
		"--bootstrap-server", b.Addr(), "--topic", "orders", "--max-messages", "1", "--message-create-time", "1000")
	if status != 0 || !strings.Contains(out, `"producer_send_success"`) {
		t.Errorf("status %d\n%s%s", status, out, complaints)
	}
}
