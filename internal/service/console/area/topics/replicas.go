// SPDX-License-Identifier: Apache-2.0

package topics

import (
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/balance"
	"gregor/internal/base/bytesize"
	"gregor/internal/client"
	"gregor/internal/client/observe"
	"gregor/internal/client/reassign"
	"gregor/internal/diagnose"
	"gregor/internal/security/acl"
	"gregor/internal/service/console/route"
)

func moveReplicas(c *route.Call, in struct {
	Topic, Replicas string
	Partition       int32
}) (*route.Plan, error) {
	s, t, err := c.Topic(in.Topic)
	if err != nil {
		return nil, err
	}
	to, err := route.ParseIDs("Brokers", in.Replicas)
	if err != nil {
		return nil, err
	}
	if err := c.Need(acl.Cluster, acl.Alter, acl.ClusterName); err != nil {
		return nil, err
	}
	at := client.TopicPartition{Topic: t.Name, Partition: in.Partition}
	partition := t.Partition(in.Partition)
	if partition == nil {
		return nil, route.NotFound("There is no partition %s.", at)
	}
	isUnknown := func(id int32) bool { return s.Broker(id) == nil }
	if len(to) == 0 || len(to) > len(s.Brokers) || len(reassign.Duplicates(to)) > 0 || slices.ContainsFunc(to, isUnknown) {
		return nil, route.Invalid("Name at least one of the cluster's brokers, and each only once.")
	}
	copied := int64(balance.Move{From: partition.Replicas, To: to}.Copies()) * max(partition.Size, 0)
	p := &route.Plan{
		Summary: fmt.Sprintf("Moves %s from brokers %s to %s. That copies %s, without a throttle.",
			at, joinIDs(partition.Replicas), joinIDs(to), bytesize.Text(copied)),
		Done: "The move has begun.",
		Apply: func() error {
			refused, err := reassign.Alter(c.Ctx, c.Client().Request, map[client.TopicPartition][]int32{at: to}, false)
			if err != nil {
				return err
			}
			return refused[at]
		},
	}
	if len(to) < len(partition.Replicas)-len(partition.Adding) {
		p.Warning = "The partition will have fewer replicas."
	}
	return p, nil
}

func electLeaders(c *route.Call, in topicName) (*route.Plan, error) {
	_, t, err := c.Topic(in.Topic)
	if err != nil {
		return nil, err
	}
	if err := c.Need(acl.Cluster, acl.Alter, acl.ClusterName); err != nil {
		return nil, err
	}
	p := &route.Plan{Columns: []string{"Partition", "Leader", "New leader"}, Done: "Elected the preferred leaders."}
	for i, partition := range t.Partitions {
		if len(partition.Replicas) == 0 {
			continue
		}
		if preferred := partition.Replicas[0]; partition.Leader != preferred && slices.Contains(partition.ISR, preferred) {
			p.AddRow(i, partition.Leader, preferred)
		}
	}
	p.Summary = fmt.Sprintf("Makes the first replica the leader wherever it is in sync. That changes %s.", diagnose.Count(len(p.Rows), "partition"))
	p.Apply = func() error { return electPreferred(c, t) }
	return p, nil
}

// electPreferred accepts partitions that keep their leader, because the plan has not promised to change them.
func electPreferred(c *route.Call, t *observe.Topic) error {
	results, err := c.Admin().ElectLeaders(c.Ctx, kadm.ElectPreferredReplica, partitionsOf(t))
	if err != nil {
		return err
	}
	for _, r := range results[t.Name] {
		if r.Err != nil && !errors.Is(r.Err, kerr.ElectionNotNeeded) && !errors.Is(r.Err, kerr.PreferredLeaderNotAvailable) {
			return route.WithMessage(r.Err, r.ErrMessage)
		}
	}
	return nil
}
