// SPDX-License-Identifier: Apache-2.0

package testbroker

import (
	"context"
	"errors"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/broker/node/topics"
	"gregor/internal/client"
	"gregor/internal/protocol/internaltopic"
)

// internalTopicPrefixes begin the names of the settings of the coordinators' topics.
var internalTopicPrefixes = []string{"offsets.topic", "transaction.state.log", "share.coordinator.state.topic"}

// FastDefaults returns the settings of Config.Fast, as key=value. No timeout is among them, because a busy machine would then
// depose controllers and expel members. Nor is the check of retention, which would delete a test's records with old timestamps.
func FastDefaults() []string {
	settings := []string{
		"group.initial.rebalance.delay.ms=0",
		"group.streams.initial.rebalance.delay.ms=0",
		"group.min.session.timeout.ms=100",
		"group.share.min.record.lock.duration.ms=1000",
		"replica.fetch.backoff.ms=50",
		"log.cleaner.backoff.ms=500",
		"log.segment.delete.delay.ms=1000",
	}
	for _, prefix := range internalTopicPrefixes {
		settings = append(settings, prefix+".num.partitions=1")
	}
	for _, prefix := range []string{"group.consumer", "group.share", "group.streams"} {
		settings = append(settings, prefix+".assignment.interval.ms=0", prefix+".heartbeat.interval.ms=100",
			prefix+".min.heartbeat.interval.ms=10", prefix+".min.session.timeout.ms=100")
	}
	return settings
}

// prepareCoordinators creates the coordinators' topics, and waits until the coordinators respond. Otherwise the first
// FindCoordinator is refused, after which some clients wait for a second and others log errors.
func (c *Cluster) prepareCoordinators(ctx context.Context) error {
	names := []string{internaltopic.Offsets, internaltopic.Transactions, internaltopic.ShareState}
	settings := c.nodes[0].Runner().Services().Settings().Broker()
	create := kmsg.NewPtrCreateTopicsRequest()
	for _, name := range names {
		create.Topics = append(create.Topics, topics.Spec(settings, name))
	}

	created := false
	return c.until(ctx, "the coordinators", func(ctx context.Context, cl *helperClient) error {
		if !created {
			if err := createMissing(ctx, cl.Client, create); err != nil {
				return err
			}
			created = true
		}
		if err := c.checkTopics(ctx, cl, names...); err != nil {
			return err
		}
		return checkCoordinators(ctx, cl.Client)
	})
}

func createMissing(ctx context.Context, cl *kgo.Client, req *kmsg.CreateTopicsRequest) error {
	resp, err := req.RequestWith(ctx, cl)
	if err != nil {
		return err
	}
	for _, t := range resp.Topics {
		err := client.CodeError(t.ErrorCode, t.ErrorMessage)
		if err != nil && !errors.Is(err, kerr.TopicAlreadyExists) {
			return finalUnlessRetriable(refused("create topic "+t.Topic, err))
		}
	}
	return nil
}

// checkCoordinators asks about a group and a transaction that do not exist, which a coordinator answers only when it has loaded.
func checkCoordinators(ctx context.Context, cl *kgo.Client) error {
	groups, err := (&kmsg.DescribeGroupsRequest{Groups: []string{helperID}}).RequestWith(ctx, cl)
	if err != nil {
		return err
	}
	txns, err := (&kmsg.DescribeTransactionsRequest{TransactionalIDs: []string{helperID}}).RequestWith(ctx, cl)
	if err != nil {
		return err
	}

	var codes []int16
	for _, g := range groups.Groups {
		codes = append(codes, g.ErrorCode)
	}
	for _, t := range txns.TransactionStates {
		codes = append(codes, t.ErrorCode)
	}
	for _, code := range codes {
		if err := kerr.ErrorForCode(code); kerr.IsRetriable(err) {
			return err
		}
	}
	return nil
}
