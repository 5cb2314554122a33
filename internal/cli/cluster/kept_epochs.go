// SPDX-License-Identifier: Apache-2.0

package cluster

import (
	"context"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// epochsTimeout limits the wait for one broker in checkSameLeaderEpochs.
const epochsTimeout = 5 * time.Second

// checkSameLeaderEpochs returns an error unless all brokers that respond have the same leader epoch
// for each of the partitions.
//
// An adoption raises the leader epoch, and the broker that has confirmed the adoption has applied it.
// So equal epochs show that no broker still serves a replaced log. The end offset alone does not show
// that, because the replaced log may be as long as the adopted log.
func checkSameLeaderEpochs(ctx context.Context, brokers []kmsg.Requestor, topic string, partitions []int32) error {
	var previous map[int32]int32
	for _, broker := range brokers {
		epochs, err := leaderEpochs(ctx, broker, topic)
		if err != nil {
			continue // A broker that has just stopped must not make the command fail.
		}

		for _, index := range partitions {
			epoch, isKnown := epochs[index]
			if !isKnown || (previous != nil && epoch != previous[index]) {
				return fmt.Errorf("not all brokers know the new leader of partition %d yet", index)
			}
		}
		previous = epochs
	}
	return nil
}

// leaderEpochs returns the leader epoch of each partition of a topic that a broker knows.
func leaderEpochs(ctx context.Context, broker kmsg.Requestor, topic string) (map[int32]int32, error) {
	ctx, cancel := context.WithTimeout(ctx, epochsTimeout)
	defer cancel()
	req := kmsg.NewPtrMetadataRequest()
	req.Topics = []kmsg.MetadataRequestTopic{{Topic: &topic}}
	req.AllowAutoTopicCreation = false
	resp, err := req.RequestWith(ctx, broker)
	if err != nil {
		return nil, err
	}

	epochs := map[int32]int32{}
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			epochs[p.Partition] = p.LeaderEpoch
		}
	}
	return epochs, nil
}
