// SPDX-License-Identifier: Apache-2.0

package rollout

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"gregor/internal/broker/api/admin"
	"gregor/internal/broker/meta"
	"gregor/internal/config"
	"gregor/internal/testing/assert"
)

const (
	passes = "<nil>"
	now    = 1_000_000

	unavoidable = " Without node 1, 1 partition would go offline or below min.insync.replicas: 0 whose replicas are down or behind, and 1 with too few"
)

// view is that of node 1, with three voters that node 2 leads. Broker 4 is stopping.
func view(t *testing.T, p meta.Partition) *View {
	v := &View{Settings: &config.Broker{NodeID: 1, IsController: true}, Quorum: admin.QuorumStatus{Leader: 2}}
	v.Settings.Quorum.ElectionTimeout = time.Second
	records := []meta.Record{meta.BrokerRecord{Broker: meta.Broker{ID: 4, Stopping: true}}}
	for id := int32(1); id <= 3; id++ {
		records = append(records, meta.BrokerRecord{Broker: meta.Broker{ID: id}})
		v.Settings.QuorumVoters = append(v.Settings.QuorumVoters, config.Voter{ID: id})
		v.Quorum.Voters = append(v.Quorum.Voters, admin.QuorumReplica{Node: id, LastFetch: now, LastCaughtUp: now})
	}

	p.Leader = p.ISR[0]
	p.Dirs = make([]meta.UUID, len(p.Replicas))
	records = append(records, meta.TopicRecord{Name: "t", ID: meta.UUID{7}}, meta.PartitionRecord{Topic: meta.UUID{7}, Partition: p},
		meta.ConfigRecord{Resource: meta.Resource{Type: meta.BrokerResource}, Key: "min.insync.replicas", Value: new("2")})

	var err error
	v.Image, _, err = meta.Empty().With(records)
	assert.NoError(t, err)
	return v
}

func check(t *testing.T, name string, v *View, inSync, mayStop string) {
	t.Helper()
	if got := fmt.Sprint(v.InSync()); !strings.Contains(got, inSync) {
		t.Errorf("%s: InSync = %s, want %s", name, got, inSync)
	}
	harm, err := v.MayStop()
	if got := fmt.Sprint(err, " ", harm); !strings.Contains(got, mayStop) {
		t.Errorf("%s: MayStop = %s, want %s", name, got, mayStop)
	}
	assert.Equal(t, name+": MayStop passes", err == nil, strings.HasPrefix(mayStop, passes))
}

func TestPartitions(t *testing.T) {
	type ids = []int32
	for _, c := range []struct {
		name                  string
		replicas, isr, adding ids
		inSync, mayStop       string
	}{
		{"all in sync", ids{1, 2, 3}, ids{1, 2, 3}, nil, passes, passes},
		{"another is behind", ids{1, 2, 3}, ids{1, 2}, nil, passes, "below min.insync"},
		{"another is stopping", ids{1, 2, 4}, ids{1, 2, 4}, nil, passes, "below min.insync"},
		{"this one is behind", ids{1, 2, 3}, ids{2}, nil, "not in sync for 1 ", passes},
		{"this one is being added", ids{1, 2, 3}, ids{2, 3}, ids{1}, passes, passes},
		{"a single replica", ids{1}, ids{1}, nil, passes, passes + unavoidable},
		{"a single replica is being copied", ids{1, 2}, ids{1}, ids{2}, passes, "1 whose replicas are down or behind"},
		{"none to spare ever", ids{1, 2}, ids{1, 2}, nil, passes, passes + unavoidable},
		{"the last of two", ids{1, 2}, ids{1}, nil, passes, "below min.insync"},
		{"on other brokers", ids{2, 3}, ids{2}, nil, passes, passes},
	} {
		check(t, c.name, view(t, meta.Partition{Replicas: c.replicas, ISR: c.isr, Adding: c.adding}), c.inSync, c.mayStop)
	}
}

func TestVoters(t *testing.T) {
	for _, c := range []struct {
		name            string
		change          func(*View)
		inSync, mayStop string
	}{
		{"another is silent", func(v *View) { v.Quorum.Voters[2].LastCaughtUp -= 1001 }, passes, "majority"},
		{"another was never heard", func(v *View) { v.Quorum.Voters[2].LastCaughtUp = -1 }, passes, "majority"},
		{"another is being replaced", func(v *View) { v.Quorum.Voters = v.Quorum.Voters[:2] }, passes, "majority"},
		{"another is being replaced in a dynamic quorum", func(v *View) {
			v.Settings.QuorumVoters, v.Quorum.Nodes = nil, []admin.QuorumNode{{Node: 3}}
			v.Quorum.Voters, v.Quorum.Observers = v.Quorum.Voters[:2], v.Quorum.Voters[2:]
		}, passes, "another voter is down or behind"},
		{"two voters and a broker", func(v *View) {
			v.Settings.QuorumVoters = nil
			v.Quorum.Voters, v.Quorum.Observers = v.Quorum.Voters[:2], v.Quorum.Voters[2:]
		}, passes, passes + " Without node 1, no partition would lose its last in-sync replica. The controllers would lose"},
		{"this one lags", func(v *View) { v.Quorum.Voters[0].LastCaughtUp -= 1001 }, "lags", passes},
		{"this one has a new disk", func(v *View) { v.Directory = meta.UUID{1} }, "not a voter", passes},
		{"an observer", func(v *View) { v.Settings.NodeID = 9 }, passes, passes},
	} {
		v := view(t, meta.Partition{Replicas: []int32{2}, ISR: []int32{2}})
		c.change(v)
		check(t, c.name, v, c.inSync, c.mayStop)
	}
}
