// SPDX-License-Identifier: Apache-2.0

package cluster

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/balance"
	"gregor/internal/client"
	"gregor/internal/client/admin"
	"gregor/internal/client/reassign"
	"gregor/internal/testing/assert"
)

// slowMove returns a cluster in which broker 1 has copied a quarter of a partition from broker 0.
func slowMove() *clusterView {
	v := fourBrokersWith(1, 0)
	p := &v.Partitions[0]
	p.ISR = []int32{0}
	v.Moving = map[client.TopicPartition]reassign.Ongoing{
		p.TopicPartition: {Replicas: p.Replicas, AddingReplicas: []int32{1}, RemovingReplicas: []int32{0}},
	}
	v.logs[p.TopicPartition] = map[int32]logView{0: {bytes: 4 << 20}, 1: {bytes: 1 << 20}}
	return v
}

func TestThrottledMoveIsNotBlamedOnTheNetwork(t *testing.T) {
	t.Parallel()
	type settings = map[string]*string
	rate := new("102400")
	for name, c := range map[string]struct {
		lists            *throttleLists
		leader, follower settings
		throttle         string
	}{
		"on the follower":     {&throttleLists{followers: "0:1"}, nil, settings{balance.FollowerRate: rate}, "100 KiB/s"},
		"on the leader":       {&throttleLists{leaders: "*"}, settings{balance.LeaderRate: rate}, nil, "100 KiB/s"},
		"automatic balancing": {&throttleLists{}, nil, settings{autoBalanceSetting: new("true"), autoBalanceRate: rate}, "100 KiB/s"},
		"the lower one": {
			&throttleLists{"0:0", "0:1"}, settings{balance.LeaderRate: new("999999")}, settings{balance.FollowerRate: rate}, "100 KiB/s",
		},
		"a hidden rate":         {&throttleLists{followers: "0:1"}, nil, settings{balance.FollowerRate: nil}, "unknown"},
		"hidden topic settings": {nil, nil, nil, "unknown"},
		"a list without a rate": {&throttleLists{followers: "0:1"}, nil, nil, "none"},
		"another partition":     {&throttleLists{followers: "1:1"}, nil, settings{balance.FollowerRate: rate}, "none"},
	} {
		v := slowMove()
		v.settings[0], v.settings[1] = c.leader, c.follower
		if c.lists != nil {
			v.throttles = map[string]throttleLists{"t": *c.lists}
		}
		v.markStalled(v.logs)
		assert.Equal(t, name+": the network is blamed", len(v.stalledMessages()) > 0, c.throttle == "none")

		move := v.moveStatuses()[0]
		assert.Equal(t, name+": the throttle", throttleText(move.Throttle), c.throttle)
		assert.Equal(t, name+": the progress", move.progressText(), "1 MiB of 4 MiB (25%)")
		assert.Equal(t, name+": the brokers", [][]int32{move.From, move.To}, [][]int32{{0}, {1}})
	}
}

func TestActiveControllerIsTheLeaderOfTheQuorum(t *testing.T) {
	t.Parallel()
	meta := kadm.Metadata{Controller: 1, Brokers: kadm.BrokerDetails{{NodeID: 1}, {NodeID: 2}}}
	for name, c := range map[string]struct {
		leader, want int32
		err          error
		noted        bool
	}{
		"a broker":          {leader: 2, want: 2},
		"only a controller": {leader: 9, want: 9, noted: true},
		"no majority":       {err: admin.ErrNoController, want: -1, noted: true},
		"no right":          {err: kerr.ClusterAuthorizationFailed, want: -1, noted: true},
		"ZooKeeper":         {err: kerr.UnsupportedVersion, want: 1},
	} {
		var quorum admin.Quorum
		quorum.LeaderID = c.leader
		id, note := activeController(meta, quorum, c.err)
		assert.Equal(t, name, id, c.want)
		assert.Equal(t, name+": a note", note != "", c.noted)
	}
}
