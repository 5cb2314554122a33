// SPDX-License-Identifier: Apache-2.0

package membership

import (
	"fmt"
	"testing"

	"gregor/internal/base/memory"
	"gregor/internal/broker/meta/plan"
	"gregor/internal/testing/assert"
)

func TestPartitionsMustFitOnTheFullestBroker(t *testing.T) {
	t.Parallel()
	var r Rooms
	admit := func(bytes int64) string { return fmt.Sprint(r.Admit(memory.Partitions, bytes)) }
	const admitted, refused = "<nil>", "broker 3 has no memory for more partitions within its limit of 256 MiB"
	peers := &plan.PeerVitals{Rooms: []plan.Room{{Broker: 2, Bytes: 1000, Limit: 1 << 30}, {Broker: 3, Bytes: 100, Limit: 256 << 20}}}

	r.Replied(peers)
	assert.Equal(t, "more than the room", admit(101), refused)
	assert.Equal(t, "less than the room", admit(60), admitted)
	for replies := range 3 {
		assert.Equal(t, fmt.Sprint("the same again after ", replies, " replies"), admit(60), refused)
		r.Replied(peers)
	}
	assert.Equal(t, "the same again once the reports include the first", admit(60), admitted)

	r.Replied(nil)
	assert.Equal(t, "while the rooms are unknown", admit(5000), admitted)
}
