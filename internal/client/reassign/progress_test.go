// SPDX-License-Identifier: Apache-2.0

package reassign

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/client"
)

func TestVerdictOnAMove(t *testing.T) {
	t.Parallel()
	from1To2 := map[client.TopicPartition]Ongoing{
		orders(0): {Replicas: []int32{2, 1}, AddingReplicas: []int32{2}, RemovingReplicas: []int32{1}},
	}
	for _, c := range []struct {
		name       string
		moving     map[client.TopicPartition]Ongoing
		leader     int32
		replicas   []int32 // nil if the topic is deleted
		up, down   []int32
		wantMoving bool
		wantReason string
	}{
		{"it has ended", nil, 2, []int32{2}, []int32{1, 2}, nil, false, ""},
		{"its topic is deleted", nil, 0, nil, []int32{1, 2}, nil, false, ""},
		{"it is cancelled", nil, 1, []int32{1}, []int32{1}, nil, false, "was cancelled"},
		{"it copies", from1To2, 1, []int32{2, 1}, []int32{1, 2}, nil, true, ""},
		{"its destination is down", from1To2, 1, []int32{2, 1}, []int32{1}, []int32{2}, true, "broker 2 is down"},
		{"its destination is lost", from1To2, 1, []int32{2, 1}, []int32{1}, nil, false, "broker 2 is not registered"},
		{"its source is down", from1To2, -1, []int32{2, 1}, []int32{2}, []int32{1}, true, "has no leader"},
		{"its source is lost", from1To2, -1, []int32{2, 1}, []int32{2}, nil, false, "has no leader"},
	} {
		s := clusterState{moving: c.moving, brokers: brokerStates{up: c.up, down: c.down, listsDown: true}}
		if c.replicas != nil {
			s.partitions = map[client.TopicPartition]kmsg.MetadataResponseTopicPartition{orders(0): {Leader: c.leader,
				Replicas: c.replicas}}
		}

		got := s.judge(map[client.TopicPartition][]int32{orders(0): {2}})
		if got.moving != c.wantMoving || !strings.Contains(got.reason, c.wantReason) || (got.reason == "") != (c.wantReason == "") {
			t.Errorf("%s: %+v, want moving %v and the reason %q", c.name, got, c.wantMoving, c.wantReason)
		}
	}
}

func TestAMoveThatWaitsForARemovedBrokerSaysSo(t *testing.T) {
	s := &clusterState{brokers: brokerStates{up: []int32{1, 3}, down: []int32{2}, listsDown: true}}
	m := Ongoing{Replicas: []int32{1, 3, 2}, AddingReplicas: []int32{3}, RemovingReplicas: []int32{2}}
	for _, c := range []struct {
		replicas, isr []int32
		says          bool
	}{{m.Replicas, []int32{1, 3}, true}, {m.Replicas, []int32{1}, false}, {[]int32{1, 3}, []int32{1, 3}, false}} {
		if got := s.awaitedForRepair(m, kmsg.MetadataResponseTopicPartition{Replicas: c.replicas, ISR: c.isr}); (got != "") != c.says {
			t.Errorf("replicas %v, in sync %v: %q", c.replicas, c.isr, got)
		}
	}
}
