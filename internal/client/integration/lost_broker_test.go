// SPDX-License-Identifier: Apache-2.0

package integration

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/brokertest"
	"gregor/internal/balance"
	"gregor/internal/client"
	"gregor/internal/client/backups"
	"gregor/internal/client/reassign"
	"gregor/internal/protocol/backupapi"
	"gregor/internal/testing/assert"
	"gregor/internal/testing/await"
)

func TestBackupRequestsLeaveADeadBroker(t *testing.T) {
	t.Parallel()
	cluster := brokertest.StartCluster(t, 3)
	ctx, cl := connectWithDeadline(t, cluster.Broker(2).Addr())
	c := backups.New(cl)
	c.Patience = time.Minute
	_, err := c.Ask(ctx, backupapi.Request{Op: backupapi.List})
	assert.NoError(t, err)

	cluster.Broker(1).Kill()
	_, err = c.Ask(ctx, backupapi.Request{Op: backupapi.List})
	assert.NoError(t, err)
}

func TestMovesAroundALostBroker(t *testing.T) {
	t.Parallel()
	cluster := brokertest.StartCluster(t, 3)
	ctx, cl := connectWithDeadline(t, cluster.Broker(1).Addr())
	create := kmsg.NewPtrCreateTopicsRequest()
	create.Topics = []kmsg.CreateTopicsRequestTopic{{
		Topic: "orders", NumPartitions: -1, ReplicationFactor: -1,
		ReplicaAssignment: []kmsg.CreateTopicsRequestTopicReplicaAssignment{{Replicas: []int32{1, 3}}},
	}}
	assert.Must(create.RequestWith(ctx, cl))
	cluster.Await()

	cluster.Broker(3).Stop()
	assert.NoError(t, await.Success(await.Limit, func() error {
		resp, err := (&kmsg.UnregisterBrokerRequest{BrokerID: 3}).RequestWith(ctx, cl)
		if err != nil {
			return err
		}
		return client.CodeError(resp.ErrorCode, resp.ErrorMessage)
	}))
	move := balance.Move{Topic: "orders", From: []int32{1, 3}, To: []int32{1, 2}}
	assert.NoError(t, reassign.Execute(ctx, cl, []balance.Move{move}, 1, 1<<20, func(int) {}))
	awaitThrottles(ctx, t, cl, 0)

	// This is what a command leaves that is killed before it begins its moves.
	left := map[client.TopicPartition]reassign.Move{ordersPartition(0): {Sources: []int32{1}, Destinations: []int32{2}}}
	assert.NoError(t, reassign.SetTemporaryThrottle(ctx, cl.Request, left, 1))
	awaitThrottles(ctx, t, cl, 6)
	assert.NoError(t, reassign.Execute(ctx, cl, nil, 1, 0, func(int) {}))
	awaitThrottles(ctx, t, cl, 0)

	// An operator's rate of a broker that takes no part stays.
	rate := []kadm.AlterConfig{{Name: "leader.replication.throttled.rate", Value: new("5")}}
	assert.Must(kadm.NewClient(cl).AlterBrokerConfigs(ctx, rate, 2))
	alone := map[client.TopicPartition]reassign.Move{{Topic: "orders"}: {Sources: []int32{1}}}
	assert.NoError(t, reassign.SetTemporaryThrottle(ctx, cl.Request, alone, 1))
	awaitThrottles(ctx, t, cl, 5)
	assert.NoError(t, reassign.Execute(ctx, cl, nil, 1, 0, func(int) {}))
	awaitThrottles(ctx, t, cl, 1)
}

// awaitThrottles counts the settings of the topic orders, and of brokers 1 and 2.
func awaitThrottles(ctx context.Context, t *testing.T, cl *kgo.Client, want int) {
	t.Helper()
	await.Until(t, "the number of throttle settings is right", func() (bool, string) {
		adm := kadm.NewClient(cl)
		var names []string
		for _, r := range append(assert.Must(adm.DescribeTopicConfigs(ctx, "orders")),
			assert.Must(adm.DescribeBrokerConfigs(ctx, 1, 2))...) {
			for _, c := range r.Configs {
				if strings.Contains(c.Key, "throttled") && c.Source != kmsg.ConfigSourceDefaultConfig {
					names = append(names, r.Name+" "+c.Key)
				}
			}
		}
		return len(names) == want, strings.Join(names, ", ")
	})
}
