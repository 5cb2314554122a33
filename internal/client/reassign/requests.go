// SPDX-License-Identifier: Apache-2.0

package reassign

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/client"
)

// Ongoing is a reassignment that the cluster works on.
type Ongoing = kmsg.ListPartitionReassignmentsResponseTopicPartition

// List gives the reassignments that the cluster works on; only is nil for all
// of them.
func List(ctx context.Context, send client.Send, only []client.TopicPartition) (map[client.TopicPartition]Ongoing, error) {
	req := kmsg.NewPtrListPartitionReassignmentsRequest()
	for _, tp := range only {
		i := slices.IndexFunc(req.Topics, func(x kmsg.ListPartitionReassignmentsRequestTopic) bool { return x.Topic == tp.Topic })
		if i < 0 {
			rt := kmsg.NewListPartitionReassignmentsRequestTopic()
			rt.Topic = tp.Topic
			i = len(req.Topics)
			req.Topics = append(req.Topics, rt)
		}
		req.Topics[i].Partitions = append(req.Topics[i].Partitions, tp.Partition)
	}
	raw, err := send(ctx, req)
	if err != nil {
		return nil, client.RequestError(err, "listPartitionReassignments")
	}
	resp := raw.(*kmsg.ListPartitionReassignmentsResponse)
	if err := client.CodeError(resp.ErrorCode, resp.ErrorMessage); err != nil {
		return nil, err
	}
	out := map[client.TopicPartition]Ongoing{}
	for _, rt := range resp.Topics {
		for _, p := range rt.Partitions {
			out[client.TopicPartition{Topic: rt.Topic, Partition: p.Partition}] = p
		}
	}
	return out, nil
}

// Alter asks for replicas of partitions, nil ones to cancel what is under way,
// and returns what was refused. With sameFactor a change of the number of
// replicas is refused.
func Alter(
	ctx context.Context, send client.Send, targets map[client.TopicPartition][]int32, sameFactor bool,
) (map[client.TopicPartition]error, error) {
	req := kmsg.NewPtrAlterPartitionAssignmentsRequest()
	req.TimeoutMillis = 30_000
	req.AllowReplicationFactorChange = !sameFactor
	for _, tp := range client.SortedPartitions(targets) {
		if n := len(req.Topics); n == 0 || req.Topics[n-1].Topic != tp.Topic {
			rt := kmsg.NewAlterPartitionAssignmentsRequestTopic()
			rt.Topic = tp.Topic
			req.Topics = append(req.Topics, rt)
		}
		p := kmsg.NewAlterPartitionAssignmentsRequestTopicPartition()
		p.Partition, p.Replicas = tp.Partition, targets[tp]
		last := &req.Topics[len(req.Topics)-1]
		last.Partitions = append(last.Partitions, p)
	}
	raw, err := send(ctx, req)
	if err != nil {
		return nil, client.RequestError(err, "alterPartitionReassignments")
	}
	resp := raw.(*kmsg.AlterPartitionAssignmentsResponse)
	refused := map[client.TopicPartition]error{}
	if err := client.CodeError(resp.ErrorCode, resp.ErrorMessage); err != nil {
		for tp := range targets {
			refused[tp] = err
		}
	}
	for _, rt := range resp.Topics {
		for _, p := range rt.Partitions {
			if err := client.CodeError(p.ErrorCode, p.ErrorMessage); err != nil {
				refused[client.TopicPartition{Topic: rt.Topic, Partition: p.Partition}] = err
			}
		}
	}
	return refused, nil
}
