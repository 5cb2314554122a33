// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"testing"
	"time"

	"gregor/internal/balance"
	"gregor/internal/broker/meta"
	"gregor/internal/testing/assert"
)

func throttledFollowers(topic, list string) meta.Record {
	return meta.ConfigRecord{Resource: meta.Resource{Type: meta.TopicResource, Name: topic}, Key: balance.FollowerReplicas, Value: &list}
}

func TestTemporaryThrottlesExpire(t *testing.T) {
	t.Parallel()
	const temporary = "0:3," + balance.TemporaryMark
	idle := with(t, cluster(t, 3),
		meta.ConfigRecord{Resource: brokerResource(3), Key: balance.FollowerRate, Value: new(balance.TemporaryRate(1))},
		meta.ConfigRecord{Resource: brokerResource(2), Key: balance.FollowerRate, Value: new("1")}) // No case removes the operator's rate.
	idle = with(t, idle, fence(idle, 3))
	moving, _ := reassign(t, idle, "old", 0, []int32{2})
	marked := with(t, idle, throttledFollowers("wide", temporary))

	for _, c := range []struct {
		name       string
		first, now *meta.Image // now is first if it is nil
		passed     time.Duration
		want       []string
	}{
		{"before the move can have begun", marked, nil, ThrottleGrace - 1, nil},
		{"without a move, also on a broker that is down", marked, nil, ThrottleGrace, []string{"3", "wide"}},
		{"set again for another batch", marked, with(t, idle, throttledFollowers("wide", "0:2,"+balance.TemporaryMark)), time.Hour, nil},
		{"an operator's own", with(t, idle, throttledFollowers("wide", "0:3")), nil, time.Hour, nil},
		{"beside an operator's standing throttle", with(t, marked, throttledFollowers("old", "*")), nil, time.Hour, []string{"wide"}},
		{"during its move", with(t, moving, throttledFollowers("old", temporary)), nil, time.Hour, nil},
		{
			"beside an operator's throttled move",
			with(t, moving, throttledFollowers("old", "0:2"), throttledFollowers("wide", temporary)), nil, time.Hour, []string{"wide"},
		},
	} {
		var e ThrottleExpiry
		began := time.Unix(1000, 0)
		assert.Equal(t, c.name+": removals at first sight", len(e.Due(c.first, began)), 0)
		if c.now == nil {
			c.now = c.first
		}

		var got []string
		for _, r := range e.Due(c.now, began.Add(c.passed)) {
			got = append(got, r.Name)
		}
		assert.Equal(t, c.name, got, c.want)
	}
}

func TestATemporaryRateWithoutAListExpires(t *testing.T) {
	t.Parallel()
	rate := meta.ConfigRecord{Resource: brokerResource(1), Key: balance.LeaderRate, Value: new(balance.TemporaryRate(1))}
	got := new(ThrottleExpiry).Due(with(t, cluster(t, 1), rate), time.Unix(1000, 0))
	assert.Equal(t, "removals", got, []meta.ConfigRecord{{Resource: rate.Resource, Key: rate.Key}})
}
