// SPDX-License-Identifier: Apache-2.0

package discovery

import (
	"context"
	"fmt"
	"testing"

	"gregor/internal/broker/meta"
	"gregor/internal/broker/quorum"
	"gregor/internal/testing/assert"
)

func TestOnlyTheControllerWithTheNewestMetadataOfKafkaFounds(t *testing.T) {
	t.Parallel()
	voters := []StaticVoter{{ID: 1, Addr: "1"}, {ID: 2, Addr: "2"}, {ID: 3, Addr: "3"}}
	older, newer, longer := &KafkaLog{4, 900}, &KafkaLog{5, 880}, &KafkaLog{5, 881}
	for _, c := range []struct {
		name string
		// logs has the nodes that run. A node with nil has an empty disk.
		logs          map[int32]*KafkaLog
		lost          []int32
		fromZooKeeper bool
		want          []int32
	}{
		{name: "the epoch counts first", logs: map[int32]*KafkaLog{1: older, 2: newer, 3: newer}, want: []int32{2}},
		{name: "then the end", logs: map[int32]*KafkaLog{1: newer, 2: newer, 3: longer}, want: []int32{3}},
		{name: "one does not run", logs: map[int32]*KafkaLog{1: older, 2: older}},
		{name: "one is lost", logs: map[int32]*KafkaLog{1: older, 2: older}, lost: []int32{3}, want: []int32{1}},
		{name: "a lost one runs", logs: map[int32]*KafkaLog{1: older, 2: older, 3: newer}, lost: []int32{3}, want: []int32{3}},
		{name: "two are lost", logs: map[int32]*KafkaLog{1: older}, lost: []int32{2, 3}},
		{name: "the first has an empty disk", logs: map[int32]*KafkaLog{1: nil, 2: older, 3: newer}, want: []int32{3}},
		{name: "two have empty disks", logs: map[int32]*KafkaLog{1: nil, 2: {}, 3: newer}},
		{name: "one has read ZooKeeper", logs: map[int32]*KafkaLog{1: nil, 2: nil, 3: older}, fromZooKeeper: true, want: []int32{3}},
	} {
		nodes := map[int32]*Discovery{}
		for id, log := range c.logs {
			cfg := Config{Node: id, Directory: meta.UUID{byte(id)}, Cluster: "c", StaticVoters: voters, Founding: func() int64 { return 0 }}
			if log != nil {
				cfg.Takeover = &Takeover{Log: *log, Voters: voters, Lost: c.lost, NeedsMajority: !c.fromZooKeeper}
				cfg.Takeover.Found = func() (Outcome, error) { return Outcome{Voters: []quorum.Voter{{ID: id}}}, nil }
			}
			nodes[id] = New(cfg)
		}

		var founders []int32
		for id, asker := range nodes {
			heard := map[string]Handshake{}
			for other, asked := range nodes {
				request := assert.Must(Decode(asker.handshake().Append(nil)))
				heard[fmt.Sprint(other)] = assert.Must(Decode(asked.Answer(request).AppendAnswer(nil)))
			}
			if assert.Must(asker.decide(heard)).Voters != nil {
				founders = append(founders, id)
			}
		}
		assert.Equal(t, "the founders if "+c.name, founders, c.want)
	}
}

// A single voter with an authorizer need not be a super user, and would refuse its own handshake.
func TestASingleVoterFoundsWithoutAskingItself(t *testing.T) {
	t.Parallel()
	voters := []StaticVoter{{ID: 1, Addr: "localhost:9093"}}
	found := func() (Outcome, error) { return Outcome{Voters: []quorum.Voter{{ID: 1}}}, nil }
	_, err := New(Config{
		Node: 1, Directory: meta.UUID{1}, Cluster: "c", StaticVoters: voters,
		Takeover: &Takeover{Log: KafkaLog{1, 10}, Voters: voters, NeedsMajority: true, Found: found},
		Handshake: func(context.Context, string, Handshake) (Handshake, error) {
			return Handshake{Node: 1, Refusal: "it needs a place in super.users"}, nil
		},
	}).Run(t.Context())
	assert.NoError(t, err)
}
