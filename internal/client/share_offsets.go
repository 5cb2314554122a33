// SPDX-License-Identifier: Apache-2.0

package client

import (
	"context"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// AlterShareOffsets sets start offsets of a share group without members, which is created if it does
// not exist. It returns the first error, with the broker's message.
func AlterShareOffsets(ctx context.Context, cl *kgo.Client, group string, offsets map[TopicPartition]int64) error {
	req := kmsg.NewPtrAlterShareGroupOffsetsRequest()
	req.GroupID = group
	for _, tp := range SortedPartitions(offsets) {
		if n := len(req.Topics); n == 0 || req.Topics[n-1].Topic != tp.Topic {
			req.Topics = append(req.Topics, kmsg.AlterShareGroupOffsetsRequestTopic{Topic: tp.Topic})
		}
		t := &req.Topics[len(req.Topics)-1]
		t.Partitions = append(t.Partitions, kmsg.AlterShareGroupOffsetsRequestTopicPartition{
			Partition: tp.Partition, StartOffset: offsets[tp],
		})
	}
	return Retry(ctx, func() error {
		resp, err := req.RequestWith(ctx, cl)
		if err != nil {
			return err
		}
		if err := CodeError(resp.ErrorCode, resp.ErrorMessage); err != nil {
			return err
		}
		for _, t := range resp.Topics {
			for _, p := range t.Partitions {
				if err := CodeError(p.ErrorCode, p.ErrorMessage); err != nil {
					return err
				}
			}
		}
		return nil
	})
}
