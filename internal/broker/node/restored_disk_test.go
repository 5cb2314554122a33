// SPDX-License-Identifier: Apache-2.0

package node

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/base/vfs"
	"gregor/internal/broker/meta"
)

// A broker returns first on a snapshot of its running disk, after all brokers have stopped. The
// others have what was written since, and lead.
func TestSnapshotOfARunningBrokerDoesNotLead(t *testing.T) {
	t.Parallel()
	v := newVoters(t, 1, "broker", "broker")
	v.roles[0] = "controller"
	v.more = []string{"min.insync.replicas=2"}
	defer v.close()
	v.startAllWhole()
	v.await("two brokers", func(n *Node) bool { return inService(n) == 2 })
	v.create(v.nodes[1], "t", 1, 2)
	client, err := kgo.NewClient(kgo.SeedBrokers(v.addrs[1:]...), kgo.DefaultProduceTopic("t"))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	produce := func() {
		if err := client.ProduceSync(t.Context(), kgo.StringRecord("r")).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	produce()
	snapshot := v.disks[2].(*vfs.Mem).CrashClone(func(n int64) int64 { return n - 1 })
	produce()
	for i := 1; i <= 2; i++ {
		if err := v.nodes[i].Close(t.Context()); err != nil {
			t.Fatal(err)
		}
		v.nodes[i] = nil
	}
	v.await("no broker", func(n *Node) bool { return inService(n) == 0 })

	v.disks[2] = snapshot
	v.startWhole(2)
	if p := v.nodes[2].Image().Partition("t", 0); p.Leader != meta.NoLeader {
		t.Fatalf("broker %d leads, want none before the complete replica returns", p.Leader)
	}
	v.startWhole(1)
	v.await("both in sync", func(n *Node) bool { return len(n.Image().Partition("t", 0).ISR) == 2 })
	for _, n := range v.nodes[1:] {
		if got := n.replicas.table.Named("t", 0).LogEnd(); got != 2 {
			t.Errorf("the log of broker %d ends at %d, want 2", n.live.Broker().NodeID, got)
		}
	}
}
