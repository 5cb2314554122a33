// SPDX-License-Identifier: Apache-2.0

package integration

import (
	"context"
	"net/url"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/broker/brokertest"
	"gregor/internal/testing/assert"
)

func TestConsumerGroupsOfBothProtocols(t *testing.T) {
	t.Parallel()
	b := brokertest.Start(t, options()...)
	b.Topic("t", 1)
	c := startProxy(t, b)
	c.want("POST /topics/t", `{"records":[{"value":"YQ=="},{"value":"Yg=="},{"value":"Yw=="}]}`, 200)

	join := func(group string, more ...kgo.Opt) *kgo.Client {
		cl, err := kgo.NewClient(append(more,
			kgo.SeedBrokers(b.Addr()), kgo.ClientID("reader"), kgo.ConsumerGroup(group), kgo.ConsumeTopics("t"),
			kgo.DisableAutoCommit(), kgo.Balancers(kgo.RangeBalancer()),
		)...)
		assert.NoError(t, err)
		t.Cleanup(cl.Close)
		ctx, cancel := context.WithTimeout(t.Context(), testTimeout)
		defer cancel()
		fetches := cl.PollRecords(ctx, 1)
		assert.NoError(t, fetches.Err())
		assert.NoError(t, cl.CommitRecords(ctx, fetches.Records()...))
		return cl
	}
	members := map[string]*kgo.Client{"classic": join("classic"), "modern": join("modern", kgo.ServerSideBalancer())}
	var offsets kadm.Offsets
	offsets.AddOffset("t", 0, 3, -1)
	assert.NoError(t, kadm.NewClient(members["classic"]).CommitAllOffsets(t.Context(), "simple", offsets))

	const groups = "GET " + cluster + "/consumer-groups"
	c.want(groups, "", 200,
		`"consumer_group_id":"classic"`, `"is_simple":false`, `"partition_assignor":"range"`, `"state":"STABLE"`,
		`"consumer_group_id":"modern"`, `"is_simple":false`, `"partition_assignor":"range"`,
		`"consumer_group_id":"simple"`, `"is_simple":true`, `"state":"EMPTY"`)
	for group, cl := range members {
		id, _ := cl.GroupMetadata()
		consumer := `"consumer_id":"` + id + `"`
		c.want(groups+"/"+group+"/consumers", "", 200, `"client_id":"reader"`, consumer, `"instance_id":null`)
		c.want(groups+"/"+group+"/consumers/"+url.PathEscape(id)+"/assignments", "", 200, `"partition_id":0`, `"topic_name":"t"`)
		c.want(groups+"/"+group+"/consumers/other/assignments", "", 404)
		c.want(groups+"/"+group+"/lags/t/partitions/0", "", 200, consumer, `"current_offset":1`, `"lag":2`, `"log_end_offset":3`)
		c.want(groups+"/"+group+"/lag-summary", "", 200,
			`"max_lag":2`, `"max_lag_client_id":"reader"`, `"max_lag_consumer_id":"`+id, `"max_lag_instance_id":null`,
			`"max_lag_partition_id":0`, `"max_lag_topic_name":"t"`, `"total_lag":2`)
	}
	c.want(groups+"/simple/lags", "", 200, `"consumer_id":""`, `"lag":0`)
}
