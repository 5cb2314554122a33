// SPDX-License-Identifier: Apache-2.0

package groups

import (
	"context"
	"slices"
	"sync"

	"gregor/internal/broker/coord/group/sharegroup"
	"gregor/internal/broker/coord/share"
	"gregor/internal/broker/replica"
)

// withLogStarts returns the operations with offsets in the place of sharegroup.LogStart. If a leader does not answer, as that of a new
// partition may not, the offset is 0. That skips no record, and the leader moves it to the start of its log at the first fetch.
func (g *ShareGroups) withLogStarts(ctx context.Context, ops []share.Op) []share.Op {
	ctx, cancel := context.WithTimeout(ctx, leaderOffsetsTimeout)
	defer cancel()

	ops, img := slices.Clone(ops), g.Image()
	byLeader, opOf := map[int32][]topicPartition{}, map[topicPartition]*share.Op{}
	for i := range ops {
		op := &ops[i]
		if op.Start != sharegroup.LogStart {
			continue
		}
		op.Start = 0
		t := img.TopicByID(op.Key.Topic)
		if t == nil {
			continue
		}
		at := topicPartition{t.Name, op.Key.Partition}
		if leader, ok := g.Groups.Cluster.Leads(at.topic, at.partition); ok {
			byLeader[leader], opOf[at] = append(byLeader[leader], at), op
		}
	}

	var asking sync.WaitGroup
	for leader, led := range byLeader {
		asking.Go(func() {
			starts := g.Leaders.list(ctx, leader, replica.Earliest, led)
			for _, at := range led {
				if start := starts[at]; start.ErrorCode == 0 {
					opOf[at].Start = max(start.Offset, 0)
				}
			}
		})
	}
	asking.Wait()
	return ops
}
