// SPDX-License-Identifier: Apache-2.0

package cluster

import (
	"context"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/broker/brokertest"
	"gregor/internal/testing/assert"
	"gregor/internal/testing/await"
)

func TestTopicsWithOneReplicaAreNamedAndRaisedUnderLoad(t *testing.T) {
	t.Parallel()
	o := operator{t, brokertest.StartCluster(t, 3, brokertest.Override("min.insync.replicas=2"))}
	cl := assert.Must(kgo.NewClient(kgo.SeedBrokers(o.Addrs()...), kgo.ProducerBatchCompression(kgo.NoCompression())))
	defer cl.Close()
	admin := kadm.NewClient(cl)
	o.Topic("safe", 3)
	o.await("status --check", `If any one node stopped, no partition would go offline or refuse writes\. .* OK$`)

	assert.Must(admin.CreateTopic(t.Context(), 3, 1, nil, "jobs"))
	assert.Must(admin.CreateTopic(t.Context(), 3, 2, nil, "pairs"))
	const unavoidable = `Without node \d, 3 partitions would .*: 0 whose replicas are down or behind, and 3 with too few replicas\. `
	o.settled(`(` + unavoidable + `){3}.* A partition of jobs is offline while its broker is stopped.*` +
		`Add replicas\. To do so, run: gregor cluster balance --topic jobs --replicas 3 --execute`)
	o.await("status --check --json", `"node": 3, "avoidable": 0, "unavoidable": 3 .* "trouble": \[\].*--topic jobs --replicas 3 --execute.* OK$`)

	// At this rate the copy of one partition of jobs would take an hour.
	fill := func(ctx context.Context) error {
		return cl.ProduceSync(ctx, &kgo.Record{Topic: "jobs", Key: []byte("k"), Value: make([]byte, 512<<10)}).FirstErr()
	}
	for range 8 {
		assert.NoError(t, fill(t.Context()))
	}
	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	ended := make(chan string, 1)
	go func() { ended <- o.output(ctx, "balance --replicas 3 --throttle 1KiB --execute") }()
	// Empty partitions may wait for the throttle too.
	o.await("status --check", `[1-9] whose replicas are down or behind, and 0 with .* being moved.* of 8 MiB .* FAILED`)

	limited, cancel := context.WithTimeout(t.Context(), await.Limit)
	defer cancel()
	assert.NoError(t, fill(limited))
	o.run("status", `jobs-\d \d \d,\d,\d .* 1 KiB/s`)
	interrupt()
	<-ended

	o.run("balance --replicas 3 --throttle 0 --execute", "OK$")
	o.await("status --check", `If any one node stopped, no partition would go offline or refuse writes\. 9 partitions, [^A]* OK$`)
	o.await("balance --replicas 2", "nothing to do OK")
}
