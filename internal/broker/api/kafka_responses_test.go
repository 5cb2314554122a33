// SPDX-License-Identifier: Apache-2.0

package api

import (
	"context"
	"errors"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// The responses in this file were compared with those of Kafka 4.4 by interop/raw.

// A timeout of 0 or less means that nothing is done.
func TestNoTimeToWait(t *testing.T) {
	t.Parallel()
	asked := controllerFunc(func(context.Context, kmsg.Request) (kmsg.Response, error) {
		t.Error("the controller was asked")
		return nil, errors.New("asked")
	})
	topics, elections := &Topics{Controller: asked, DeleteEnabled: func() bool { return true }}, &Elections{Controller: asked}
	want := kerr.RequestTimedOut.Code

	created, _ := topics.create(t.Context(), &Call{Version: 5}, &kmsg.CreateTopicsRequest{
		Topics: []kmsg.CreateTopicsRequestTopic{{Topic: "t"}},
	})
	if r := created.(*kmsg.CreateTopicsResponse).Topics[0]; r.ErrorCode != want || r.ErrorMessage != nil || r.Configs == nil {
		t.Errorf("CreateTopics: %+v", r)
	}
	deleted, _ := topics.delete(t.Context(), &Call{Version: 5}, &kmsg.DeleteTopicsRequest{TopicNames: []string{"t"}, TimeoutMillis: -1})
	if r := deleted.(*kmsg.DeleteTopicsResponse).Topics[0]; r.ErrorCode != want || r.ErrorMessage != nil {
		t.Errorf("DeleteTopics: %+v", r)
	}
	grown, _ := topics.grow(t.Context(), &Call{}, &kmsg.CreatePartitionsRequest{Topics: []kmsg.CreatePartitionsRequestTopic{{Topic: "t"}}})
	if r := grown.(*kmsg.CreatePartitionsResponse).Topics[0]; r.ErrorCode != want || r.ErrorMessage != nil {
		t.Errorf("CreatePartitions: %+v", r)
	}
	elected, _ := elections.elect(t.Context(), &Call{Version: 1}, &kmsg.ElectLeadersRequest{
		Topics: []kmsg.ElectLeadersRequestTopic{{Topic: "t", Partitions: []int32{3}}},
	})
	r := elected.(*kmsg.ElectLeadersResponse)
	if r.ErrorCode != want || r.Topics[0].Partitions[0].Partition != 3 || r.Topics[0].Partitions[0].ErrorCode != want {
		t.Errorf("ElectLeaders: %+v", r)
	}
	ctx := t.Context()
	moved, _ := elections.assign(ctx, &Call{}, &kmsg.AlterPartitionAssignmentsRequest{Topics: []kmsg.AlterPartitionAssignmentsRequestTopic{
		{Topic: "t", Partitions: []kmsg.AlterPartitionAssignmentsRequestTopicPartition{{Partition: 3}}}}})
	if r := moved.(*kmsg.AlterPartitionAssignmentsResponse); r.ErrorCode != want || r.Topics[0].Partitions[0].ErrorCode != want {
		t.Errorf("AlterPartitionReassignments: %+v", r)
	}
}

func TestInvalidCursor(t *testing.T) {
	t.Parallel()
	m := &Metadata{Images: &oneImage{metadataImage(t)}, NodeID: 1, DescribeLimit: func() int { return 100 }}
	for _, tt := range []struct {
		cursor    string
		partition int32
		want      int16
	}{{"b", 0, 0}, {"c", 0, kerr.InvalidRequest.Code}, {"b", -1, kerr.InvalidRequest.Code}} {
		req := kmsg.NewPtrDescribeTopicPartitionsRequest()
		req.Topics = []kmsg.DescribeTopicPartitionsRequestTopic{{Topic: "b"}}
		req.Cursor = &kmsg.DescribeTopicPartitionsRequestCursor{Topic: tt.cursor, Partition: tt.partition}
		resp, err := m.describe(t.Context(), &Call{}, req)
		if err != nil {
			t.Fatal(err)
		}
		if r := resp.(*kmsg.DescribeTopicPartitionsResponse).Topics; len(r) != 1 || r[0].ErrorCode != tt.want {
			t.Errorf("cursor %s-%d: %+v", tt.cursor, tt.partition, r)
		}
	}
}

func TestQuorumOfOtherTopics(t *testing.T) {
	t.Parallel()
	req := kmsg.NewPtrDescribeQuorumRequest()
	req.Topics = []kmsg.DescribeQuorumRequestTopic{{Topic: "t", Partitions: []kmsg.DescribeQuorumRequestTopicPartition{{Partition: 4}}}}
	resp, err := new(Cluster).quorum(t.Context(), &Call{}, req)
	if err != nil {
		t.Fatal(err)
	}
	r := resp.(*kmsg.DescribeQuorumResponse)
	if p := r.Topics[0].Partitions[0]; r.ErrorCode != 0 || p.Partition != 4 || p.ErrorCode != kerr.UnknownTopicOrPartition.Code {
		t.Errorf("%+v", r)
	}
}

// The last offset counts if a partition is repeated, and topics without partitions are left out.
func TestDeleteRecordsRepeated(t *testing.T) {
	t.Parallel()
	partition := func(n int32) kmsg.DeleteRecordsRequestTopicPartition {
		return kmsg.DeleteRecordsRequestTopicPartition{Partition: n}
	}
	req := &kmsg.DeleteRecordsRequest{TimeoutMillis: 1000, Topics: []kmsg.DeleteRecordsRequestTopic{
		{Topic: "a", Partitions: []kmsg.DeleteRecordsRequestTopicPartition{partition(0), partition(0)}},
		{Topic: "b"},
		{Topic: "a", Partitions: []kmsg.DeleteRecordsRequestTopicPartition{partition(1), partition(0)}},
	}}
	resp, err := (&Records{Partitions: noPartitions{}}).delete(t.Context(), &Call{}, req)
	if err != nil {
		t.Fatal(err)
	}
	if r := resp.(*kmsg.DeleteRecordsResponse).Topics; len(r) != 1 || len(r[0].Partitions) != 2 || r[0].Partitions[1].Partition != 1 {
		t.Errorf("%+v", r)
	}
}

func TestProduceOddRequests(t *testing.T) {
	t.Parallel()
	var parts fakePartitions
	parts.add("t", 1, 2)
	_, dial := serve(t, NewProduce(ProduceConfig{Partitions: &parts}).Routes())
	c := dial()
	req := produceTo(9, -1, "t", 1, 0, 1)
	req.Topics[0].Partitions[1].Records[16] = 1 // magic
	req.Topics = append([]kmsg.ProduceRequestTopic{{Topic: "empty"}}, req.Topics...)
	resp := c.ask(req).(*kmsg.ProduceResponse)
	if len(resp.Topics) != 1 || resp.Topics[0].Topic != "t" {
		t.Fatalf("topics %+v", resp.Topics)
	}
	if p := resp.Topics[0].Partitions; p[0].ErrorCode != 0 || p[1].ErrorCode != kerr.InvalidRecord.Code || p[1].LogStartOffset != -1 {
		t.Errorf("%+v", p)
	}
	req = produceTo(9, -1, "t", 1, 0)
	parts.logs[0].fail = kerr.InvalidTimestamp
	if p := c.ask(req).(*kmsg.ProduceResponse).Topics[0].Partitions[0]; p.ErrorCode != kerr.InvalidTimestamp.Code || p.LogStartOffset != 0 {
		t.Errorf("refused by the log: %+v", p)
	}
}

func TestVotersWithoutDirectory(t *testing.T) {
	t.Parallel()
	f := &Voters{Quorum: noVoters{}, Images: &oneImage{metadataImage(t)}}
	added, _ := f.add(t.Context(), &Call{}, &kmsg.AddRaftVoterRequest{VoterID: 9, TimeoutMillis: 1000})
	removed, _ := f.remove(t.Context(), &Call{}, &kmsg.RemoveRaftVoterRequest{VoterID: 9})
	a, r := added.(*kmsg.AddRaftVoterResponse), removed.(*kmsg.RemoveRaftVoterResponse)
	if a.ErrorCode != kerr.InvalidRequest.Code || r.ErrorCode != kerr.InvalidRequest.Code {
		t.Errorf("added: %+v, removed: %+v", a, r)
	}
}

type noVoters struct{}

func (noVoters) ChangeVoters(context.Context, kmsg.Request) error { return kerr.VoterNotFound }
