// SPDX-License-Identifier: Apache-2.0

package cluster

import (
	"context"
	"io"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/testing/assert"
)

// brokerWithEpochs has the leader epoch of each partition of one topic. A nil value does not respond.
type brokerWithEpochs []int32

func (b brokerWithEpochs) Request(context.Context, kmsg.Request) (kmsg.Response, error) {
	if b == nil {
		return nil, io.EOF
	}
	var topic kmsg.MetadataResponseTopic
	for index, epoch := range b {
		topic.Partitions = append(topic.Partitions, kmsg.MetadataResponseTopicPartition{Partition: int32(index), LeaderEpoch: epoch})
	}
	return &kmsg.MetadataResponse{Topics: []kmsg.MetadataResponseTopic{topic}}, nil
}

func TestAnAdoptionIsAwaitedOnEveryBroker(t *testing.T) {
	t.Parallel()
	applied := brokerWithEpochs{3, 100}
	for _, c := range []struct {
		name   string
		other  brokerWithEpochs
		isDone bool
	}{
		{"has applied the adoption", applied, true},
		{"still has the replaced log", brokerWithEpochs{3, 0}, false},
		{"lacks the partition", brokerWithEpochs{3}, false},
		{"differs in another partition", brokerWithEpochs{2, 100}, true},
		{"does not respond", nil, true},
	} {
		for _, brokers := range [][]kmsg.Requestor{{applied, c.other}, {c.other, applied}} {
			err := checkSameLeaderEpochs(t.Context(), brokers, "orders", []int32{1})
			assert.Equal(t, "the wait ends if the other broker "+c.name, err == nil, c.isDone)
		}
	}
}
