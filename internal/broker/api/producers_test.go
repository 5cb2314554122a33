// SPDX-License-Identifier: Apache-2.0

package api

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/broker/replica"
)

// onePartition finds partition 0 of the topic that it names.
type onePartition string

func (known onePartition) Find(topic string, index int32) (*replica.Partition, error) {
	if topic == string(known) && index == 0 {
		return nil, nil
	}
	return nil, kerr.UnknownTopicOrPartition
}

// As in Kafka, the error of an unknown topic has a message, that of an unknown partition has none.
func TestDescribeProducersOfUnknownTopic(t *testing.T) {
	t.Parallel()
	p := &Producers{Partitions: onePartition("t"), ValidName: func(string) error { return nil }}
	resp, err := p.describe(t.Context(), &Call{}, &kmsg.DescribeProducersRequest{Topics: []kmsg.DescribeProducersRequestTopic{
		{Topic: "t", Partitions: []int32{9}}, {Topic: "unknown", Partitions: []int32{0}},
	}})
	if err != nil {
		t.Fatal(err)
	}
	topics := resp.(*kmsg.DescribeProducersResponse).Topics
	known, unknown := topics[0].Partitions[0], topics[1].Partitions[0]
	if known.ErrorCode != kerr.UnknownTopicOrPartition.Code || known.ErrorMessage != nil {
		t.Errorf("unknown partition: %+v", known)
	}
	if m := unknown.ErrorMessage; unknown.ErrorCode != kerr.UnknownTopicOrPartition.Code || m == nil || *m != "This server does not host this topic-partition." {
		t.Errorf("unknown topic: %+v", unknown)
	}
}
