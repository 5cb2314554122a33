// SPDX-License-Identifier: Apache-2.0

package topics

import (
	"context"
	"slices"

	"gregor/internal/client/admin"
	"gregor/internal/client/observe"
	"gregor/internal/diagnose/activity"
	"gregor/internal/service/console/route"
)

// remoteSizes is what a topic has in the store.
type remoteSizes struct {
	// Bytes is the sum of the partitions that are known, and -1 if the topic is neither tiered nor backed up.
	Bytes      int64
	Partitions []int64 // -1: not known
}

// readRemoteSizes asks the leaders as the console itself, because those who may describe a topic see its size.
func readRemoteSizes(c *route.Call, in topicName) (remoteSizes, error) {
	s, t, err := c.Topic(in.Topic)
	if err != nil {
		return remoteSizes{}, err
	}
	ctx, cancel := context.WithTimeout(c.Ctx, observe.DetailsTimeout)
	defer cancel()
	sizes := remoteSizes{Bytes: -1, Partitions: slices.Repeat([]int64{-1}, len(t.Partitions))}
	asked := map[int32]bool{}
	for i := range t.Partitions {
		b := s.Broker(t.Partitions[i].Leader)
		if b == nil || b.Tier == nil || b.Silent || asked[b.ID] {
			continue
		}
		asked[b.ID] = true
		req := activity.TierRequest{Operation: activity.TierStatus, Topic: t.Name}
		resp, _ := admin.AskTier(ctx, c.ClientOf(c.Env.Self()).Broker(int(b.ID)), req) // Its partitions stay unknown.
		for _, p := range resp.Partitions {
			if p.Partition >= 0 && int(p.Partition) < len(sizes.Partitions) && sizes.Partitions[p.Partition] < 0 {
				sizes.Partitions[p.Partition] = p.RemoteBytes
				sizes.Bytes = max(sizes.Bytes, 0) + p.RemoteBytes
			}
		}
	}
	return sizes, nil
}
