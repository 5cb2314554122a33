// SPDX-License-Identifier: Apache-2.0

package task

import (
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kadm"

	"gregor/internal/client/topics"
	"gregor/internal/service/connect/tablesink"
)

// halfEpochJump is half of what a restore adds to a partition's leader epoch. The restored records keep their epochs, so an epoch that
// is this much below the current one lies between the restored records and all later ones.
const halfEpochJump = 1 << 19

// RestoredEnds implements tablesink.Runtime. The answer does not depend on what producers have written since the restore.
func (a *attempt) RestoredEnds(ctx context.Context, topic string) (map[int32]int64, error) {
	consumer := a.sinkConsumer.Load()
	if consumer == nil {
		return nil, errNoConsumer
	}
	described, err := topics.Describe(ctx, consumer, topic, false)
	if err != nil {
		return nil, err
	}

	var request kadm.OffsetForLeaderEpochRequest
	for _, p := range described.Partitions {
		if p.LeaderEpoch < 0 {
			return nil, fmt.Errorf("the leader epoch of %s-%d is not known yet", topic, p.Partition)
		}
		if p.LeaderEpoch > halfEpochJump { // Otherwise the partition was added after the restore.
			request.Add(topic, p.Partition, p.LeaderEpoch-halfEpochJump)
		}
	}
	if len(request) == 0 {
		return nil, tablesink.ErrNotRestored
	}
	answers, err := kadm.NewClient(consumer).OffsetForLeaderEpoch(ctx, request)
	if err != nil {
		return nil, err
	}

	ends := map[int32]int64{}
	for partition := range request[topic] {
		answer, isAnswered := answers[topic][partition]
		if answer.Err != nil {
			return nil, fmt.Errorf("find the end of the restored records of %s-%d: %w", topic, partition, answer.Err)
		}
		if !isAnswered || answer.EndOffset < 0 {
			return nil, fmt.Errorf("the leader of %s-%d does not know where the restored records end", topic, partition)
		}
		ends[partition] = answer.EndOffset
	}
	return ends, nil
}
