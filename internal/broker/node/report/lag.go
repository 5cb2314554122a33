// SPDX-License-Identifier: Apache-2.0

package report

import (
	"context"
	"maps"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/broker/coord/group"
	"gregor/internal/broker/meta"
	"gregor/internal/broker/node/metrics"
	"gregor/internal/broker/replica"
	"gregor/internal/diagnose/activity"
	"gregor/internal/protocol/wire/peer"
)

// leaderTimeout is how long a scrape waits for the offsets of other brokers.
const leaderTimeout = time.Second

// ListOffsets gives a consumer the leader's high watermark, and the debugging replica the log end of any replica.
const (
	asConsumer         = -1
	asDebuggingReplica = -2
)

// GroupMetrics implements metrics.Sources.Groups.
func (r *Reporter) GroupMetrics() metrics.Groups {
	type ofShard struct {
		groups      []activity.Group
		shared      []group.SharedTopic
		deadLetters []metrics.DeadLetters
	}
	deadLetterTopics := group.DeadLetterTopics(r.cfg.Image())
	shards, complete := readGroupShards(context.Background(), r, &Pacer{}, func(s *group.Shard) []ofShard {
		found := ofShard{groups: s.Report(time.Now()), shared: s.SharedTopics()}
		for id, t := range deadLetterTopics {
			if progress := s.Redriven(id, t); progress != nil {
				found.deadLetters = append(found.deadLetters, metrics.DeadLetters{Group: id, Topic: t.Name, Redriven: progress})
			}
		}
		return []ofShard{found}
	})

	all := metrics.Groups{Ranges: r.ranges, LogEnds: r.logEnds, DeletedJobs: r.deletedJobs(nil)}
	var shared []group.SharedTopic
	for _, s := range shards {
		all.All = append(all.All, s.groups...)
		all.DeadLetters = append(all.DeadLetters, s.deadLetters...)
		shared = append(shared, s.shared...)
	}
	hasAllShares := addSharePositions(time.Now(), all.All, shared, r.cfg.AskShareState)
	all.Incomplete = !complete || !hasAllShares
	return all
}

// ranges asks the leaders of partitions, and leaves out those that do not answer.
func (r *Reporter) ranges(partitions []metrics.Partition) map[metrics.Partition]metrics.Range {
	img := r.cfg.Image()
	all := map[metrics.Partition]metrics.Range{}
	byLeader := map[int32][]metrics.Partition{}
	for _, p := range partitions {
		state := img.Partition(p.Topic, p.Index)
		here := r.cfg.Table.Named(p.Topic, p.Index)
		switch {
		case state == nil || state.Leader == meta.NoLeader:
		case state.Leader != r.cfg.Live.Broker().NodeID:
			byLeader[state.Leader] = append(byLeader[state.Leader], p)
		case here != nil && here.Log() != nil:
			all[p] = metrics.Range{Start: here.LogStart(), End: here.HighWatermark()}
		}
	}

	ctx, cancel := context.WithTimeout(context.Background(), leaderTimeout)
	defer cancel()
	var mu sync.Mutex // guards all
	var asking sync.WaitGroup
	for leader, led := range byLeader {
		asking.Go(func() {
			found := askRanges(ctx, r.cfg.Peers.To(leader), led)
			mu.Lock()
			defer mu.Unlock()
			maps.Copy(all, found)
		})
	}
	asking.Wait()
	return all
}

// logEnds asks all replicas of partitions, and leaves out those that do not answer.
func (r *Reporter) logEnds(partitions []metrics.Partition) map[metrics.Partition]map[int32]int64 {
	img, self := r.cfg.Image(), r.cfg.Live.Broker().NodeID
	all := map[metrics.Partition]map[int32]int64{}
	byBroker := map[int32][]metrics.Partition{}
	for _, p := range partitions {
		all[p] = map[int32]int64{}
		if here := r.cfg.Table.Named(p.Topic, p.Index); here != nil {
			all[p][self] = here.LogEnd()
		}
		if state := img.Partition(p.Topic, p.Index); state != nil {
			for _, id := range state.Replicas {
				byBroker[id] = append(byBroker[id], p)
			}
		}
	}
	delete(byBroker, self)

	ctx, cancel := context.WithTimeout(context.Background(), leaderTimeout)
	defer cancel()
	var mu sync.Mutex // guards the maps in all
	var asking sync.WaitGroup
	for id, held := range byBroker {
		asking.Go(func() {
			found := listOffsets(ctx, r.cfg.Peers.To(id), asDebuggingReplica, held, replica.Latest)
			mu.Lock()
			defer mu.Unlock()
			for _, p := range held {
				if end, answered := found[p]; answered {
					all[p][id] = end
				}
			}
		})
	}
	asking.Wait()
	return all
}

func askRanges(ctx context.Context, leader *peer.Peer, partitions []metrics.Partition) map[metrics.Partition]metrics.Range {
	ends := listOffsets(ctx, leader, asConsumer, partitions, replica.Latest)
	starts := listOffsets(ctx, leader, asConsumer, partitions, replica.Earliest)

	ranges := make(map[metrics.Partition]metrics.Range, len(ends))
	for p, end := range ends {
		start, known := starts[p]
		if !known {
			start = activity.Unknown
		}
		ranges[p] = metrics.Range{Start: start, End: end}
	}
	return ranges
}

// listOffsets returns the offsets that the broker has given.
func listOffsets(
	ctx context.Context, broker *peer.Peer, replicaID int32, partitions []metrics.Partition, timestamp int64,
) map[metrics.Partition]int64 {
	req := kmsg.NewPtrListOffsetsRequest()
	req.Version, req.ReplicaID = 7, replicaID
	for i, p := range partitions {
		if i == 0 || p.Topic != partitions[i-1].Topic {
			req.Topics = append(req.Topics, kmsg.ListOffsetsRequestTopic{Topic: p.Topic})
		}
		t := &req.Topics[len(req.Topics)-1]
		t.Partitions = append(t.Partitions, kmsg.ListOffsetsRequestTopicPartition{
			Partition: p.Index, CurrentLeaderEpoch: replica.NoEpoch, Timestamp: timestamp,
		})
	}

	resp, err := peer.Ask[*kmsg.ListOffsetsResponse](ctx, broker, req)
	if err != nil {
		return nil
	}

	offsets := map[metrics.Partition]int64{}
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			if p.ErrorCode == 0 {
				offsets[metrics.Partition{Topic: t.Topic, Index: p.Partition}] = p.Offset
			}
		}
	}
	return offsets
}
