// SPDX-License-Identifier: Apache-2.0

package report

import (
	"context"
	"slices"
	"time"

	"gregor/internal/broker/coord"
	"gregor/internal/broker/coord/group"
	"gregor/internal/diagnose/activity"
	"gregor/internal/diagnose/condition"
	"gregor/internal/security/acl"
)

// A coordinator does not answer while it waits for its disk, or for replicas without which it cannot load its log.
const (
	// shardTurn is how long a coordinator has before the next one is asked too.
	shardTurn = 5 * time.Millisecond
	// shardTimeout is how long a coordinator has before its groups count as unknown.
	shardTimeout = time.Second
	// hungShardTimeout replaces shardTimeout while a disk of the node is known to hang.
	hungShardTimeout = 50 * time.Millisecond
)

// readGroups returns the groups of the coordinators on this node that answer in time, and whether all did.
func (r *Reporter) readGroups(ctx context.Context, pace *Pacer) (groups []activity.Group, complete bool) {
	return readGroupShards(ctx, r, pace, func(s *group.Shard) []activity.Group { return s.Report(time.Now()) })
}

// readGroupShards joins what read returns for the coordinators on this node that answer in time, and tells whether all did.
func readGroupShards[T any](ctx context.Context, r *Reporter, pace *Pacer, read func(*group.Shard) []T) (all []T, complete bool) {
	timeout := shardTimeout
	if r.diskHangs() {
		timeout = hungShardTimeout
	}
	return readShards(r.cfg.Groups.Owned(), pace, func(partition int32) ([]T, error) {
		ctx, cancel := context.WithTimeout(ctx, timeout)
		defer cancel()

		var found []T
		if err := r.cfg.Groups.Read(ctx, partition, func(s *group.Shard) { found = read(s) }); err != nil {
			return nil, err // The read may still run, so found must not be used.
		}
		return found, nil
	})
}

func (r *Reporter) diskHangs() bool {
	self := r.cfg.Live.Broker().NodeID
	return slices.ContainsFunc(r.cfg.Conditions(), func(c condition.Condition) bool {
		return c.Kind == condition.DiskHangs && c.Node == self
	})
}

// readShards reads one partition after the other, but waits for all those that are slow at the same time.
func readShards[T any](partitions []int32, pace *Pacer, read func(int32) ([]T, error)) (all []T, complete bool) {
	type result struct {
		found []T
		err   error
		done  chan struct{}
	}
	results := make([]result, len(partitions))
	for i, partition := range partitions {
		pace.step()
		r := &results[i]
		r.done = make(chan struct{})
		go func() {
			defer close(r.done)
			r.found, r.err = read(partition)
		}()
		select {
		case <-r.done:
		case <-time.After(shardTurn):
		}
	}

	complete = true
	for i := range results {
		r := &results[i]
		<-r.done
		all = append(all, r.found...)
		if r.err != nil && !coord.Moved(r.err) {
			complete = false
		}
	}
	return all, complete
}

func (r *Reporter) reportGroups(ctx context.Context, report *activity.Report, rights *acl.Rights, pace *Pacer) (complete bool) {
	hidden := func(topic string) bool { return !rights.May(acl.Topic, acl.Describe, topic) }
	groups, complete := r.readGroups(ctx, pace)
	for _, g := range groups {
		pace.step()
		if rights.May(acl.Group, acl.Describe, g.ID) {
			g.Commits = slices.DeleteFunc(g.Commits, func(c activity.Commit) bool { return hidden(c.Topic) })
			g.Left = slices.DeleteFunc(g.Left, hidden)
			report.AddGroup(&g)
		}
	}
	return complete
}
