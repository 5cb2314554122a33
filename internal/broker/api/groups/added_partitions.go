// SPDX-License-Identifier: Apache-2.0

package groups

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/broker/api"
	"gregor/internal/broker/coord/group/classic"
)

// A group begins added partitions at their start (coord/group/added_partitions.go). A consumer may
// learn of such a partition from another broker before its coordinator does. So a request that names
// a partition beyond the end of a topic waits until this broker's metadata is current. If the
// partition is still unknown then, it does not exist, and the request gets the same response as
// in Kafka.

// catchUpTimeout bounds the wait for current metadata. After a timeout, clients repeat the request.
const catchUpTimeout = 5 * time.Second

// catchUp waits until this broker has all metadata that was committed before the call. It returns
// false if that takes too long or fails.
func (g *Groups) catchUp(ctx context.Context) bool {
	if g.CatchUp == nil {
		return true
	}
	ctx, cancel := context.WithTimeout(ctx, catchUpTimeout)
	defer cancel()
	w := api.StopwatchOf(ctx)
	w.Pause()
	defer w.Resume()
	return g.CatchUp(ctx) == nil
}

// fetchGroup returns the offsets of one group; nil topics mean all.
func (g *Groups) fetchGroup(
	ctx context.Context, c *api.Call, req *kmsg.OffsetFetchRequestGroup, stable bool,
) (kmsg.OffsetFetchResponseGroup, error) {
	stored, err := g.readOffsets(ctx, c, req, stable)
	if err != nil || len(stored.unknown) == 0 {
		return stored.response, err
	}
	if !g.catchUp(ctx) {
		return kmsg.OffsetFetchResponseGroup{}, kerr.CoordinatorLoadInProgress
	}

	stored, err = g.readOffsets(ctx, c, req, stable)
	for topic, partition := range stored.unknown {
		if g.Topics.HasPartition(topic, partition) { // The broker knows the partition, and has not told the coordinator yet.
			return kmsg.OffsetFetchResponseGroup{}, kerr.CoordinatorLoadInProgress
		}
	}
	return stored.response, err
}

// awaitAssignedPartitions is called before a classic group's assignment is stored. If the assignment
// were stored before the offsets of its added partitions, the next coordinator could not tell that
// these partitions are new to the group.
func (g *Groups) awaitAssignedPartitions(ctx context.Context, req *kmsg.SyncGroupRequest) error {
	for _, member := range req.GroupAssignment {
		sizes := map[string]int32{}
		classic.AddAssignedSizes(member.MemberAssignment, sizes)
		for topic, size := range sizes {
			if !g.Topics.HasPartition(topic, 0) || g.Topics.HasPartition(topic, size-1) {
				continue
			}
			if !g.catchUp(ctx) {
				return kerr.CoordinatorNotAvailable
			}
			return nil
		}
	}
	return nil
}
