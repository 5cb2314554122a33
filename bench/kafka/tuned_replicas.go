// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
)

// newReplica measures from a follower's first bytes until it has three quarters of 80 MB.
// When it is in sync, the follower becomes the only replica, so that its own records are checked.
type newReplica struct {
	leader, follower int32
	partitions       int
	configs          string
	untilInSync      bool // The time counts from the reassignment until the follower is in sync.
}

func (l newReplica) measure(ctx context.Context, r *tunedRun) (float64, error) {
	const records, size = 8000, 10_000
	t, err := r.newTopic(ctx, l.partitions, []int32{l.leader}, append(strings.Fields(l.configs), "min.insync.replicas=1")...)
	if err != nil {
		return 0, err
	}
	if err := r.fill(ctx, t, content{records: records, size: size, batchBytes: 100_000}); err != nil {
		return 0, err
	}
	client, err := r.connect()
	if err != nil {
		return 0, err
	}
	admin := kadm.NewClient(client)

	began := time.Now()
	if err := t.reassign(ctx, admin, l.leader, l.follower); err != nil {
		return 0, err
	}
	copying, err := t.timeCopy(ctx, admin, l.follower, records*size*3/4)
	if err != nil {
		return 0, err
	}
	if err := t.awaitReplicas(ctx); err != nil {
		return 0, err
	}
	if l.untilInSync {
		copying = time.Since(began)
	}

	if err := t.reassign(ctx, admin, l.follower); err != nil {
		return 0, err
	}
	if err := t.awaitReplicas(ctx); err != nil {
		return 0, err
	}
	stored, err := r.readAll(ctx, t.topic, records)
	if err != nil {
		return 0, err
	}
	return inMilliseconds(copying), checkProduced(stored, records, size)
}

// timeCopy returns the time from a node's first bytes of the topic until it has so many.
func (t *tunedTopic) timeCopy(ctx context.Context, admin *kadm.Client, node int32, bytes int64) (time.Duration, error) {
	partitions := kadm.TopicsSet{}
	for p := range int32(t.partitions) {
		partitions.Add(t.name, p)
	}

	var began time.Time
	err := t.cluster.until(ctx, 20*time.Millisecond, func() error {
		dirs, err := admin.DescribeBrokerLogDirs(ctx, node, partitions)
		if err != nil {
			return err
		}
		if began.IsZero() && dirs.Size() > 0 {
			began = time.Now()
		}
		if dirs.Size() < bytes {
			return fmt.Errorf("node %d has %d of %d bytes", node, dirs.Size(), bytes)
		}
		return nil
	})
	return time.Since(began), err
}

// reassign asks for these replicas in all partitions.
func (t *tunedTopic) reassign(ctx context.Context, admin *kadm.Client, replicas ...int32) error {
	var request kadm.AlterPartitionAssignmentsReq
	for p := range int32(t.partitions) {
		request.Assign(t.name, p, replicas)
	}
	response, err := admin.AlterPartitionAssignments(ctx, request)
	if err != nil {
		return err
	}
	t.replicas = replicas
	return response.Error()
}

// awaitReplicas returns when the topic's replicas are in sync, and the first of them leads.
func (t *tunedTopic) awaitReplicas(ctx context.Context) error {
	return t.cluster.until(ctx, 20*time.Millisecond, func() error {
		leaders, err := t.leaders(ctx)
		if err == nil && len(leaders[t.cluster.nodes[t.replicas[0]-1].addr]) != t.partitions {
			return fmt.Errorf("node %d does not lead all partitions", t.replicas[0])
		}
		return err
	})
}
