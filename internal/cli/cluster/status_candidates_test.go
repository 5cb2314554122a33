// SPDX-License-Identifier: Apache-2.0

package cluster

import (
	"context"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/client"
	"gregor/internal/protocol/extension"
	"gregor/internal/testing/assert"
)

// Brokers 1 and 2 run, and brokers 3 and 4 are down.
func TestTheStatusKnowsTheCandidates(t *testing.T) {
	t.Parallel()
	v := &clusterView{Brokers: []brokerView{{ID: 1}, {ID: 2}, {ID: 3, Fenced: true}, {ID: 4, Fenced: true}}}
	for _, c := range []struct {
		name   string
		p      partitionView
		want   string
		elects bool
	}{
		{"one candidate in all", partitionView{Candidates: []int32{1}}, "no replica is known to have every record: see kafka-leader-election", false},
		{"two run", partitionView{Candidates: []int32{2, 3, 1}}, "brokers 1,2 LACK, so the controller compares their logs", true},
		{"the second is down", partitionView{Candidates: []int32{1, 3}}, "broker 1 LACK, so broker 3 must come back too", false},
		{"the second has a failed disk", partitionView{Candidates: []int32{1, 2}, Offline: []int32{2}}, "broker 1 LACK, so broker 2 must come back too", false},
		{"an eligible one is down too", partitionView{Candidates: []int32{1, 4}, Eligible: []int32{3}}, "broker 1 LACK, so one of brokers 3,4 must come back too", false},
		{"a marked member", partitionView{Candidates: []int32{1}, ISR: []int32{1, 3}}, "broker 1 LACK, so broker 3 must come back too", true},
		{"none runs", partitionView{Candidates: []int32{4, 3}}, "two of brokers 3,4 must come back, because one alone LACK", false},
		{"none runs, and one is eligible", partitionView{Candidates: []int32{4}, Eligible: []int32{3}}, "two of brokers 3,4 must come back, because one alone LACK; broker 3 is enough if it has stopped cleanly", false},
	} {
		c.p.Leader, c.p.Replicas = -1, []int32{1, 2, 3, 4}
		want := strings.Replace(c.want, "LACK", "may lack acknowledged records after a crash or a full or failed disk", 1)
		got, _, _ := strings.Cut(v.noLeaderReason(c.p, nil), " --election-type unclean")
		assert.Equal(t, "the reason with "+c.name, got, want)
		assert.Equal(t, "whether a balance waits with "+c.name, v.awaitsElection(c.p), c.elects)
	}
}

// pagedPartitions describes the topic t, which has two partitions, in pages of one.
type pagedPartitions struct{}

func (pagedPartitions) Request(_ context.Context, req kmsg.Request) (kmsg.Response, error) {
	resp := kmsg.NewPtrDescribeTopicPartitionsResponse()
	var p kmsg.DescribeTopicPartitionsResponseTopicPartition
	if cursor := req.(*kmsg.DescribeTopicPartitionsRequest).Cursor; cursor == nil {
		p.EligibleLeaderReplicas = []int32{3}
		p.UnknownTags.Set(extension.TagCandidates, []byte(`[1,"2"]`))
		resp.NextCursor = &kmsg.DescribeTopicPartitionsResponseNextCursor{Topic: "t", Partition: 1}
	} else {
		p.Partition = cursor.Partition
		extension.SetCandidates(&p, []int32{1, 2})
	}
	resp.Topics = []kmsg.DescribeTopicPartitionsResponseTopic{{Topic: new("t")}}
	resp.Topics[0].Partitions = append(resp.Topics[0].Partitions, p)
	return resp, nil
}

func TestTheCandidatesOfEveryPageAreRead(t *testing.T) {
	t.Parallel()
	v := new(clusterView)
	for i := range int32(2) {
		v.Partitions = append(v.Partitions, partitionView{TopicPartition: client.TopicPartition{Topic: "t", Partition: i}, Leader: -1})
	}

	v.fetchEligibleLeaders(t.Context(), pagedPartitions{})
	assert.Equal(t, "the eligible replicas on the first page", v.Partitions[0].Eligible, []int32{3})
	assert.Equal(t, "the candidates in a malformed tag", len(v.Partitions[0].Candidates), 0)
	assert.Equal(t, "the candidates on the second page", v.Partitions[1].Candidates, []int32{1, 2})
}
