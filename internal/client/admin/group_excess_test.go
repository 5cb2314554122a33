// SPDX-License-Identifier: Apache-2.0

package admin_test

import (
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/broker/brokertest"
	"gregor/internal/client"
	. "gregor/internal/client/admin"
	"gregor/internal/diagnose/diagnosis"
	"gregor/internal/testing/assert"
	"gregor/internal/testing/await"
)

func TestExcessIsProvedByAllReplicas(t *testing.T) {
	t.Parallel()
	c := brokertest.StartCluster(t, 3)
	c.Topic("orders", 1)
	cl := assert.Must(kgo.NewClient(kgo.SeedBrokers(c.Broker(1).Addr())))
	defer cl.Close()
	for range 5 {
		assert.NoError(t, cl.ProduceSync(t.Context(), &kgo.Record{Topic: "orders"}).FirstErr())
	}

	// The end 3 stands for the answer of a leader that has been replaced.
	g := &Group{Partitions: []PartitionLag{
		{TopicPartition: orders(0), Committed: 7, End: 5},
		{TopicPartition: orders(0), Committed: 5, End: 3},
		{TopicPartition: orders(0), Committed: 5, End: 5},
		{TopicPartition: client.TopicPartition{Topic: "deleted"}, Committed: 7, End: 5},
	}}
	await.Until(t, "only the first offset is beyond the end", func() (bool, string) {
		AddExcesses(t.Context(), cl, []*Group{g})
		var got [4]int64
		for i, p := range g.Partitions {
			got[i] = p.Excess
		}
		return got == [4]int64{2, diagnosis.Unknown, 0, diagnosis.Unknown}, fmt.Sprint(got)
	})
	assert.Equal(t, "partitions beyond the end", g.BeyondEnd(), 1)
	assert.Equal(t, "the lag is incomplete", g.LagIncomplete(), true)
}
