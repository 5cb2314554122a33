// SPDX-License-Identifier: Apache-2.0

package report

import (
	"fmt"
	"testing"
	"time"

	"gregor/internal/balance"
	"gregor/internal/broker/meta"
	"gregor/internal/config"
	"gregor/internal/diagnose/activity"
	"gregor/internal/testing/assert"
)

func TestWhichMovesAreStuck(t *testing.T) {
	const limit = int(movePatience / moveSampleInterval)
	at := func(partition, leader int32, end int) moveSample {
		return moveSample{activity.StuckMove{Topic: "t", Partition: partition, Leader: leader}, int64(end), movePatience}
	}
	type samples = []moveSample
	for _, c := range []struct {
		name  string
		ticks int // after the first
		at    func(tick int) samples
		want  string
	}{
		{"nothing is copied", limit, func(int) samples { return samples{at(0, 1, 5)} }, "[{t 0 1}]"},
		{"one tick earlier", limit - 1, func(int) samples { return samples{at(0, 1, 5)} }, "[]"},
		{"a slow copy", 5*limit - 1, func(i int) samples { return samples{at(0, 1, i/limit)} }, "[]"},
		{"the copy goes on", limit + 1, func(i int) samples { return samples{at(0, 1, i/(limit+1))} }, "[]"},
		{"it waits for its turn", 3 * limit, func(i int) samples { return samples{at(0, 1, 0), at(1, 1, i)} }, "[]"},
		{"others end between ticks", 3 * limit, func(i int) samples { return samples{at(0, 1, 0), at(int32(i+1), 1, 0)} }, "[]"},
		{"only another leader delivers", limit, func(i int) samples { return samples{at(0, 1, 0), at(1, 2, i)} }, "[{t 0 1}]"},
		{"a later move does not hide it", 2 * limit, func(i int) samples { return samples{at(0, 1, 0), at(1, 1, max(i, limit))} }, "[{t 0 1}]"},
		{"a new leader gets its own time", limit + 1, func(i int) samples { return samples{at(0, int32(i/limit), 0)} }, "[]"},
	} {
		var progress moveProgress
		var stuck []activity.StuckMove
		for tick := range c.ticks + 1 {
			stuck = progress.note(c.at(tick))
		}
		assert.Equal(t, c.name, fmt.Sprint(stuck), c.want)
	}
}

func TestThrottlesLengthenThePatience(t *testing.T) {
	set := func(kind meta.ResourceType, name, key, value string) meta.Record {
		return meta.ConfigRecord{Resource: meta.Resource{Type: kind, Name: name}, Key: key, Value: &value}
	}
	slowLeader := set(meta.BrokerResource, "1", balance.LeaderRate, "+100")
	for _, c := range []struct {
		name     string
		settings []meta.Record
		want     time.Duration
	}{
		{"rates without a list", []meta.Record{slowLeader}, 0},
		{"a list without a rate", []meta.Record{set(meta.TopicResource, "t", balance.LeaderReplicas, "*")}, 0},
		{"the follower's rate", []meta.Record{slowLeader, set(meta.TopicResource, "t", balance.FollowerReplicas, "*")}, 10 * time.Second},
		{"the leader's rate", []meta.Record{slowLeader, set(meta.TopicResource, "t", balance.LeaderReplicas, "*")}, 100 * time.Second},
	} {
		b := &config.Broker{}
		b.Replica.FetchMaxTotal, b.Replica.FollowerRate, b.Replica.LeaderRate = 1000, 1000, config.Unthrottled
		got := patienceFor(activity.StuckMove{Topic: "t", Leader: 1}, imageWith(t, c.settings), b)
		assert.Equal(t, c.name, got, movePatience+c.want)
	}
}

func imageWith(t *testing.T, settings []meta.Record) *meta.Image {
	t.Helper()
	records := []meta.Record{meta.BrokerRecord{Broker: meta.Broker{ID: 1}}, meta.TopicRecord{Name: "t", ID: meta.UUID{1}}}
	img, _, err := meta.Empty().With(append(records, settings...))
	assert.NoError(t, err)
	return img
}
