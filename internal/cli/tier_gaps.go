// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"context"
	"fmt"
	"math"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Replicas of a topic that was tiered before have different local starts. If it is tiered again, and fails over before its
// first upload, the new leader may lack records that another replica has. A leader does not know these starts, so they are asked for.

// replicaStart is where a replica's local log starts; -1: the replica has not told.
type replicaStart struct {
	broker int32
	offset int64
}

// gaps returns a line for each partition with records that are neither in the store nor on its leader.
func (s tierSession) gaps(ctx context.Context, r *tierReport) (lines []string) {
	silent := map[int32]bool{}
	for _, p := range r.Partitions {
		if !p.Tiered || p.LocalStart <= p.UploadedEnd || len(p.replicas) < 2 {
			continue
		}

		var starts []replicaStart
		for _, broker := range p.replicas {
			start := replicaStart{broker, -1}
			if !silent[broker] {
				var err error
				start.offset, err = s.localStart(ctx, broker, p)
				silent[broker] = err != nil
			}
			starts = append(starts, start)
		}
		lines = append(lines, fmt.Sprintf("%s-%d: %s", p.Topic, p.Partition, gapAdvice(p, starts)))
	}
	return lines
}

func (s tierSession) localStart(ctx context.Context, broker int32, p tierPartition) (int64, error) {
	const anyReplica, earliestLocal = -2, -4
	partition := kmsg.ListOffsetsRequestTopicPartition{Partition: p.Partition, CurrentLeaderEpoch: -1, Timestamp: earliestLocal}
	req := kmsg.NewPtrListOffsetsRequest()
	req.ReplicaID = anyReplica
	req.Topics = []kmsg.ListOffsetsRequestTopic{{Topic: p.Topic, Partitions: []kmsg.ListOffsetsRequestTopicPartition{partition}}}

	resp, err := req.RequestWith(ctx, s.quick.Broker(int(broker)))
	if err != nil {
		return -1, err
	}
	if len(resp.Topics) != 1 || len(resp.Topics[0].Partitions) != 1 || resp.Topics[0].Partitions[0].ErrorCode != 0 {
		return -1, nil
	}
	return resp.Topics[0].Partitions[0].Offset, nil
}

// gapAdvice advises a deletion only of offsets that every replica has said it lacks. The preferred leader comes first in starts.
func gapAdvice(p tierPartition, starts []replicaStart) string {
	best := replicaStart{offset: math.MaxInt64}
	var silent []int32
	for _, start := range starts {
		if start.offset < 0 {
			silent = append(silent, start.broker)
		} else if start.offset < best.offset {
			best = start
		}
	}

	switch {
	case best.offset <= p.UploadedEnd:
		step := "run"
		if best != starts[0] {
			step = "put it first among the replicas with kafka-reassign-partitions, and run"
		}
		return fmt.Sprintf("the log of broker %d starts at offset %d, so delete nothing. It uploads what the leader lacks once it leads. "+
			"When it is in sync, %s: gregor kafka-leader-election --election-type preferred --topic %s --partition %d --bootstrap-server HOST:PORT",
			best.broker, best.offset, step, p.Topic, p.Partition)
	case len(silent) > 0:
		return fmt.Sprintf("broker %d does not answer, and may have offsets %d to %d, which the leader lacks. Start it, and ask again. "+
			"Give them up only if it is lost for good", silent[0], p.UploadedEnd, p.LocalStart-1)
	}
	return fmt.Sprintf("no replica has offsets %d to %d. If gregor tier adopt %s --dry-run does not find them in the store, "+
		"delete the records below offset %d", p.UploadedEnd, best.offset-1, p.Topic, best.offset)
}
