// SPDX-License-Identifier: Apache-2.0

//go:build synctests || lint

package sim

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/broker/controllerapi"
	"gregor/internal/protocol/extension"
	"gregor/internal/protocol/wire"
	"gregor/internal/testing/assert"
	"gregor/internal/testing/seeds"
)

// TestSimIdleFollowerRejoins: a broker is in sync soon after the controller has refused it, although no record makes it fetch again.
func TestSimIdleFollowerRejoins(t *testing.T) {
	t.Parallel()
	for seed := range seeds.All(t, 1, 10*cost) {
		var refuses atomic.Bool
		cfg := Config{
			Seed: seed, Nodes: 3, SeparateControllers: true, Plain: 3, Replicas: 3, Overrides: []string{"min.insync.replicas=2"},
			Around: func(_ int32, h wire.Handler) wire.Handler { return proposalSpoiler{h, &refuses} },
		}
		synctest.Test(t, func(t *testing.T) {
			one(t, cfg, func(t *testing.T, c *Cluster) []string { return rejoinWhileIdle(t, c, &refuses) })
		})
	}
}

func rejoinWhileIdle(t *testing.T, c *Cluster, refuses *atomic.Bool) []string {
	r := &impairedRun{c: c}
	r.client = c.Client(kgo.RecordPartitioner(kgo.ManualPartitioner()))
	defer r.client.Close()
	assert.NoError(t, r.createTopic(t.Context()))
	r.produceFor(t, time.Second)

	refuses.Store(true)
	r.brokers[0].stop()
	r.brokers[0].restart()
	assert.NoError(t, c.AwaitUp(time.Minute))
	time.Sleep(3 * time.Second)
	assert.Equal(t, "the broker's partitions that are in sync while the controller refuses", r.inSyncIn("t"), 0)

	refuses.Store(false)
	time.Sleep(2 * time.Second)
	assert.Equal(t, "the broker's partitions that are in sync 2 s later", r.inSyncIn("t"), 3)
	return c.checks.violations()
}

// proposalSpoiler makes the controller refuse changes of an ISR while isOn is set, by giving them an outdated epoch.
type proposalSpoiler struct {
	wire.Handler
	isOn *atomic.Bool
}

func (h proposalSpoiler) Serve(ctx context.Context, r *wire.Request) (wire.Reply, wire.Pending) {
	var forward controllerapi.ForwardRequest
	if r.Key != extension.KeyForward || !h.isOn.Load() || forward.ReadFrom(r.Body) != nil {
		return h.Handler.Serve(ctx, r)
	}
	request := kmsg.AlterPartitionRequest{Version: forward.Version}
	if forward.Key != request.Key() || request.ReadFrom(forward.Body) != nil {
		return h.Handler.Serve(ctx, r)
	}

	for _, topic := range request.Topics {
		for i := range topic.Partitions {
			topic.Partitions[i].PartitionEpoch--
		}
	}
	forward.Body = request.AppendTo(nil)
	spoiled := *r
	spoiled.Body = forward.AppendTo(nil)
	return h.Handler.Serve(ctx, &spoiled)
}
