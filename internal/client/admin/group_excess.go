// SPDX-License-Identifier: Apache-2.0

package admin

import (
	"context"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/client"
	"gregor/internal/diagnose/diagnosis"
)

const (
	// logEndTimeout is how long the replicas may take to tell their log ends.
	logEndTimeout = 2 * time.Second
	// debuggingReplica is the replica id with which ListOffsets returns the log end, also of a follower. Kafka has it too.
	debuggingReplica = -2
	latestTimestamp  = -1
)

// addExcesses sets Excess where a committed offset is above the high watermark. It sends no request if there is no such offset.
func addExcesses(ctx context.Context, cl *kgo.Client, groups []*Group) {
	var suspects []*PartitionLag
	var partitions kadm.TopicsSet
	for _, g := range groups {
		for i, p := range g.Partitions {
			if p.End >= 0 && p.Committed > p.End {
				suspects = append(suspects, &g.Partitions[i])
				partitions.Add(p.Topic, p.Partition)
			}
		}
	}
	if len(suspects) == 0 {
		return
	}

	ctx, cancel := context.WithTimeout(ctx, logEndTimeout)
	defer cancel()
	// After an error no replica is known, and so no excess.
	topics, _ := kadm.NewClient(cl).ListTopicsWithInternal(ctx, partitions.Topics()...)
	ends := replicaLogEnds(ctx, cl, topics, partitions)
	for _, p := range suspects {
		p.Excess = diagnosis.Excess(p.Committed, ends[p.TopicPartition], topics[p.Topic].Partitions[p.Partition].ISR)
	}
}

// replicaLogEnds returns the log ends of the replicas that answer, by partition and broker.
func replicaLogEnds(
	ctx context.Context, cl *kgo.Client, topics kadm.TopicDetails, partitions kadm.TopicsSet,
) map[client.TopicPartition]map[int32]int64 {
	ends := map[client.TopicPartition]map[int32]int64{}
	byBroker := map[int32]kadm.TopicsSet{}
	partitions.Each(func(topic string, partition int32) {
		ends[client.TopicPartition{Topic: topic, Partition: partition}] = map[int32]int64{}
		for _, id := range topics[topic].Partitions[partition].Replicas {
			held := byBroker[id]
			held.Add(topic, partition)
			byBroker[id] = held
		}
	})

	var mu sync.Mutex // guards the maps in ends
	var asking sync.WaitGroup
	for id, held := range byBroker {
		asking.Go(func() {
			resp, err := logEndsRequest(held).RequestWith(ctx, cl.Broker(int(id)))
			if err != nil {
				return
			}

			mu.Lock()
			defer mu.Unlock()
			for _, t := range resp.Topics {
				for _, p := range t.Partitions {
					if found := ends[client.TopicPartition{Topic: t.Topic, Partition: p.Partition}]; found != nil && p.ErrorCode == 0 {
						found[id] = p.Offset
					}
				}
			}
		})
	}
	asking.Wait()
	return ends
}

func logEndsRequest(partitions kadm.TopicsSet) *kmsg.ListOffsetsRequest {
	req := kmsg.NewPtrListOffsetsRequest()
	req.ReplicaID = debuggingReplica
	for topic, indexes := range partitions {
		t := kmsg.ListOffsetsRequestTopic{Topic: topic}
		for index := range indexes {
			p := kmsg.NewListOffsetsRequestTopicPartition()
			p.Partition, p.Timestamp = index, latestTimestamp
			t.Partitions = append(t.Partitions, p)
		}
		req.Topics = append(req.Topics, t)
	}
	return req
}
