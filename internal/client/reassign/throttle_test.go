// SPDX-License-Identifier: Apache-2.0

package reassign

import (
	"cmp"
	"context"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/client"
	"gregor/internal/testing/assert"
)

func orders(partition int32) client.TopicPartition {
	return client.TopicPartition{Topic: "orders", Partition: partition}
}

// recorder accepts all changes of settings, and notes them.
type recorder struct{ changes []string }

func (r *recorder) send(_ context.Context, req kmsg.Request) (kmsg.Response, error) {
	for _, resource := range req.(*kmsg.IncrementalAlterConfigsRequest).Resources {
		for _, c := range resource.Configs {
			r.changes = append(r.changes, resource.ResourceName+" "+c.Name+"="+*cmp.Or(c.Value, new("(removed)")))
		}
	}
	return req.ResponseKind(), nil
}

func TestThrottles(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	for _, c := range []struct {
		name   string
		change func(client.Send) error
		want   []string
	}{
		{
			"a move from broker 1 to broker 2",
			func(send client.Send) error {
				return SetThrottle(ctx, send, map[client.TopicPartition]Move{orders(3): {[]int32{1}, []int32{2}}}, 1000)
			},
			[]string{
				"orders " + leaderReplicas + "=3:1", "orders " + followerReplicas + "=3:2",
				"1 " + leaderRate + "=1000", "1 " + followerRate + "=1000", "2 " + leaderRate + "=1000", "2 " + followerRate + "=1000",
			},
		},
		{
			"two moves between directories of one broker",
			func(send client.Send) error {
				return SetDirThrottle(ctx, send, []Replica{{orders(0), 1}, {orders(1), 1}}, 500)
			},
			[]string{"1 " + dirRate + "=500"},
		},
		{
			"removing all throttles",
			func(send client.Send) error { return Unthrottle(ctx, send, []int32{1}, []string{"orders"}) },
			[]string{
				"1 " + leaderRate + "=(removed)", "1 " + followerRate + "=(removed)", "1 " + dirRate + "=(removed)",
				"orders " + leaderReplicas + "=(removed)", "orders " + followerReplicas + "=(removed)",
			},
		},
	} {
		var r recorder
		assert.NoError(t, c.change(r.send))
		if !slices.Equal(r.changes, c.want) {
			t.Errorf("%s: changes %q, want %q", c.name, r.changes, c.want)
		}
	}
}
