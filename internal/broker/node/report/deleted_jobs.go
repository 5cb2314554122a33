// SPDX-License-Identifier: Apache-2.0

package report

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"gregor/internal/broker/coord/share"
	"gregor/internal/broker/node/metrics"
	"gregor/internal/broker/replica/delivery"
	"gregor/internal/diagnose/activity"
	"gregor/internal/security/acl"
)

// Two places know of records that were deleted before a share group had finished them. While no consumer runs, the group's stored
// state lies below the start of the log, which its share coordinator can see. As soon as a consumer fetches, the partition's leader
// moves the state forward, and counts what it has passed.

const (
	// overtakenLifetime is how long a comparison of the stored states with the logs is used again.
	overtakenLifetime = time.Second
	// overtakenPatience is how long a report waits for a new comparison, which needs the answers of other brokers.
	overtakenPatience = 300 * time.Millisecond
)

// overtakenProbe has the last comparison. At most one comparison runs, and it does not hold mu.
type overtakenProbe struct {
	mu      sync.Mutex // guards the following
	found   map[delivery.GroupTopic]int64
	at      time.Time
	running chan struct{} // It is nil unless a comparison runs, and is closed at its end.
}

// deletedJobs returns the largest losses of the share groups that rights may describe.
func (r *Reporter) deletedJobs(rights *acl.Rights) (all []activity.DeletedJobs) {
	counts := r.cfg.Delivery.Deleted()
	if len(r.cfg.ShareState.Owned()) > 0 {
		for of, records := range r.overtaken.read(r.cfg.Background, r.findOvertaken) {
			counts[of] += records
		}
	}

	img := r.cfg.Image()
	for of, records := range counts {
		t := img.TopicByID(of.Topic)
		if t != nil && rights.May(acl.Group, acl.Describe, of.Group) && rights.May(acl.Topic, acl.Describe, t.Name) {
			all = append(all, activity.DeletedJobs{Group: of.Group, Topic: t.Name, Records: records})
		}
	}
	slices.SortFunc(all, func(a, b activity.DeletedJobs) int {
		return cmp.Or(cmp.Compare(b.Records, a.Records), cmp.Compare(a.Group, b.Group), cmp.Compare(a.Topic, b.Topic))
	})
	return all[:min(len(all), maxReported)]
}

// read returns the result of a recent call of find, or an older one if find takes long. The caller must not change it.
func (p *overtakenProbe) read(
	background func(func(context.Context)), find func(context.Context) map[delivery.GroupTopic]int64,
) map[delivery.GroupTopic]int64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.running == nil && time.Since(p.at) >= overtakenLifetime {
		p.running = make(chan struct{})
		background(func(ctx context.Context) {
			found := find(ctx)
			p.mu.Lock()
			defer p.mu.Unlock()
			close(p.running)
			p.running = nil
			p.found, p.at = found, time.Now()
		})
	}

	if running := p.running; running != nil {
		p.mu.Unlock()
		select {
		case <-running:
		case <-time.After(overtakenPatience):
		}
		p.mu.Lock()
	}
	return p.found
}

// findOvertaken compares the states at this node's share coordinators with the starts of their logs. It leaves out the coordinators
// and leaders that do not answer, which have causes of their own.
func (r *Reporter) findOvertaken(ctx context.Context) map[delivery.GroupTopic]int64 {
	img := r.cfg.Image()
	partitionOf := func(k share.Key) (metrics.Partition, bool) {
		if t := img.TopicByID(k.Topic); t != nil {
			return metrics.Partition{Topic: t.Name, Index: k.Partition}, true
		}
		return metrics.Partition{}, false
	}

	shards, consumed := r.cfg.ShareState.Owned(), map[metrics.Partition]bool{}
	keysOf := func(s *share.Shard) []share.Key { return slices.Collect(s.SharePartitions()) }
	for _, k := range readShareStates(ctx, r.cfg.ShareState, shards, keysOf) {
		if p, exists := partitionOf(k); exists {
			consumed[p] = true
		}
	}
	if len(consumed) == 0 {
		return nil
	}
	ranges := r.ranges(slices.SortedFunc(maps.Keys(consumed), func(a, b metrics.Partition) int { return cmp.Compare(a.Topic, b.Topic) }))

	// The states are read after the logs' starts. Otherwise records that were finished and then deleted in between would count.
	type loss struct {
		key     share.Key
		records int64
	}
	losses := readShareStates(ctx, r.cfg.ShareState, shards, func(s *share.Shard) (all []loss) {
		for k := range s.SharePartitions() {
			p, _ := partitionOf(k)
			if records := s.UnfinishedBelow(k, ranges[p].Start); records > 0 {
				all = append(all, loss{k, records})
			}
		}
		return all
	})
	found := map[delivery.GroupTopic]int64{}
	for _, l := range losses {
		found[delivery.GroupTopic{Group: l.key.Group, Topic: l.key.Topic}] += l.records
	}
	return found
}

// readShareStates joins what read returns for each of the shards that answer within shardTimeout.
func readShareStates[T any](ctx context.Context, coordinators shardReader[*share.Shard], shards []int32, read func(*share.Shard) []T) []T {
	all, _ := readShards(shards, &Pacer{}, func(partition int32) ([]T, error) {
		ctx, cancel := context.WithTimeout(ctx, shardTimeout)
		defer cancel()

		var found []T
		if err := coordinators.Read(ctx, partition, func(s *share.Shard) { found = read(s) }); err != nil {
			return nil, err // The read may still run, so found must not be used.
		}
		return found, nil
	})
	return all
}
