// SPDX-License-Identifier: Apache-2.0

package topics

import (
	"fmt"
	"slices"

	"gregor/internal/balance"
	"gregor/internal/base/bytesize"
	"gregor/internal/client"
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
	if slices.Equal(to, partition.Replicas) && len(partition.Adding) == 0 {
		return &route.Plan{Summary: fmt.Sprintf("%s is on these brokers already.", at)}, nil
	}

	copied := int64(balance.Move{From: partition.Replicas, To: to}.Copies()) * route.AsShown(c, "size", max(partition.Size, 0))
	p := &route.Plan{
		Summary: fmt.Sprintf("Moves %s from brokers %s to %s. That copies %s, without a throttle.",
			at, joinIDs(partition.Replicas), joinIDs(to), bytesize.Text(copied)),
		Done: fmt.Sprintf("The move of %s to brokers %s has begun.", at, joinIDs(to)),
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

	var leaders []balance.Leadership
	for i, p := range t.Partitions {
		partition := balance.Partition{Topic: t.Name, Index: int32(i), Replicas: p.Replicas, OutOfSync: p.OutOfSync}
		leaders = append(leaders, balance.Leadership{Partition: partition, Leader: p.Leader})
	}
	var computed balance.Plan
	computed.AddElections(leaders)
	if len(computed.Elections) == 0 {
		return &route.Plan{Summary: "The first replica already leads every partition in which it is in sync."}, nil
	}

	p := &route.Plan{
		Summary: fmt.Sprintf("Makes the first replica the leader of %s.", diagnose.Count(len(computed.Elections), "partition")),
		Columns: []string{"Partition", "Leader", "New leader"},
	}
	for _, e := range computed.Elections {
		p.AddRow(e.Index, e.From, e.To)
	}
	p.Apply = func() (err error) {
		p.Done, err = Elect(c, computed.Elections)
		return err
	}
	return p, nil
}

// Elect holds elections while a plan is applied, and returns a sentence about their result.
func Elect(c *route.Call, elections []balance.Election) (string, error) {
	elected, err := (&reassign.Runner{Client: c.Client()}).Elect(c.Ctx, elections)
	if err != nil {
		return "", err
	}
	if elected < len(elections) {
		return fmt.Sprintf("Only %d of %s got a new leader.", elected, diagnose.Count(len(elections), "partition")), nil
	}
	return "Changed the leader of " + diagnose.Count(elected, "partition") + ".", nil
}
