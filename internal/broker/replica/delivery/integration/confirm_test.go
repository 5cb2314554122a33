// SPDX-License-Identifier: Apache-2.0

package integration

import (
	"errors"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/brokertest"
	"gregor/internal/testing/await"
)

func TestSuspendedLeaderDeliversNothingThatWasAccepted(t *testing.T) {
	t.Parallel()
	c := brokertest.StartCluster(t, 3, options()...)
	c.Topic(topic, 1)
	former := c.Leader(topic, 0)
	r := newRig(t, former, plainClients(t, c.Addrs()...))
	r.initialize(1, 0)
	r.append(3)
	stale := r.member("stale")
	stale.gets("0-0#1", exactly(1))
	r.ok(stale.ack(0, 0, accept))

	former.Pause()
	var others []*brokertest.Broker
	for _, b := range c.Brokers() {
		if b != former {
			others = append(others, b)
		}
	}
	var successor *member
	await.True(r, "another broker delivers the remaining records", func() bool {
		others[0], others[1] = others[1], others[0]
		there := &rig{TB: t, ctx: r.ctx, id: r.id, broker: others[0], client: plainClients(t, others[0].Addr())}
		successor = there.member("successor")
		got, _ := successor.fetch(func(q *kmsg.ShareFetchRequest) { q.MaxWaitMillis = 200 })
		if got == "" {
			successor.conn.Close()
		}
		return got == "1-2#1"
	})
	r.ok(successor.ack(1, 2, accept))

	// With the others suspended, the former leader cannot learn that it was replaced.
	for _, b := range others {
		b.Pause()
	}
	former.Resume()
	got, err := stale.fetch(noWait)
	for _, b := range others {
		b.Resume()
	}
	if got != "" || !errors.Is(err, kerr.NotLeaderForPartition) {
		t.Errorf("the former leader delivers %q with error %v, want no records and NOT_LEADER_OR_FOLLOWER", got, err)
	}
}
