// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"fmt"
	"testing"

	"gregor/internal/broker/meta"
	"gregor/internal/config"
	"gregor/internal/diagnose/condition"
	"gregor/internal/testing/assert"
)

func blocksAppends(node int32) condition.Condition {
	c := diskOf(node, condition.DiskSlow)
	c.GivesWay, c.GivesWayEarly = false, true
	return c
}

func flushing(t *testing.T, replicas string, minISR int) *meta.Image {
	return with(t, onThreeBrokers(t, minISR, 1, 2, 3), settingOfT(config.TopicFlushReplicas, replicas))
}

func TestOnlyAllButOneTopicsGiveWayEarly(t *testing.T) {
	t.Parallel()
	busy := reporting(blocksAppends(3))
	busy.Vitals[2].DiskDelay = busy.Vitals[3].DiskDelay / 2
	for _, c := range []struct {
		name, replicas string
		minISR         int
		env            Env
		want           string
	}{
		{"a follower", config.FlushAllButOne, 2, reporting(blocksAppends(3)), "1 leads [1 2]"},
		{"the leader", config.FlushAllButOne, 2, reporting(blocksAppends(1)), "2 leads [2 3]"},
		{"another topic", config.FlushAll, 2, reporting(blocksAppends(1)), "1 leads [1 2 3]"},
		{"a member that is needed", config.FlushAllButOne, 3, reporting(blocksAppends(1)), "1 leads [1 2 3]"},
		{"two members", config.FlushAllButOne, 2, reporting(blocksAppends(1), blocksAppends(2)), "1 leads [1 2 3]"},
		{"a member beside one that is hardly quicker", config.FlushAllButOne, 2, busy, "1 leads [1 2 3]"},
	} {
		assert.Equal(t, c.name, settled(t, flushing(t, c.replicas, c.minISR), c.env), c.want)
	}
}

func TestAFormerLeaderOfAnAllButOneTopicLearnsItsSuccessor(t *testing.T) {
	t.Parallel()
	slow := reporting(diskOf(1, condition.DiskSlow))
	for _, c := range []struct {
		name, replicas string
		vitals         *Vitals
		hasApplied     bool
		want           string
	}{
		{"it gives way early", config.FlushAllButOne, reporting(blocksAppends(1)).Vitals[1], false, "2 [2 3]"},
		{"its disk is slow", config.FlushAllButOne, slow.Vitals[1], false, "2 [2 3]"},
		{"it has the metadata", config.FlushAllButOne, slow.Vitals[1], true, "1 [1 2 3]"},
		{"it is healthy", config.FlushAllButOne, &Vitals{}, false, "1 [1 2 3]"},
		{"it has no vitals", config.FlushAllButOne, nil, false, "1 [1 2 3]"},
		{"the topic lacks the setting", config.FlushAll, slow.Vitals[1], false, "1 [1 2 3]"},
	} {
		before := flushing(t, c.replicas, 2)
		records, _ := GiveWay(before, 10, slow)
		after := with(t, before, records...)
		request := HeartbeatRequest{Broker: 1, Applied: before.Version(), Vitals: c.vitals}
		if c.hasApplied {
			request.Applied = after.Version()
		}

		successors := Successors(after, request)
		shown := before.WithSuccessors(1, successors).Partition("t", 0)
		assert.Equal(t, "the leader and the ISR if "+c.name, fmt.Sprint(shown.Leader, shown.ISR), c.want)
		assert.Equal(t, "the leader in the broker's own metadata", before.Partition("t", 0).Leader, 1)
		assert.Equal(t, "whether metadata that has the successor is unchanged", after.WithSuccessors(1, successors) == after, true)
	}
}
