// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"context"
	"errors"
	"fmt"
	"strconv"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/streams/internal/format"
)

// Setting makes one attempt to read a numeric setting of a topic.
func (c *Client) Setting(ctx context.Context, topic, name string) (int64, error) {
	described, err := kadm.NewClient(c.kgo).DescribeTopicConfigs(ctx, topic)
	if err != nil {
		return 0, err
	}
	for _, resource := range described {
		if resource.Err != nil {
			return 0, resource.Err
		}
		for _, config := range resource.Configs {
			if config.Key == name {
				return strconv.ParseInt(config.MaybeValue(), 10, 64)
			}
		}
	}
	return 0, fmt.Errorf("the brokers do not report the setting %s", name)
}

// Alter makes one attempt to change a numeric setting of a topic.
func (c *Client) Alter(ctx context.Context, topic, name string, value int64) error {
	change := []kadm.AlterConfig{{Op: kadm.SetConfig, Name: name, Value: new(strconv.FormatInt(value, 10))}}
	results, err := kadm.NewClient(c.kgo).AlterTopicConfigs(ctx, change, topic)
	if err != nil {
		return err
	}
	for _, r := range results {
		if r.Err != nil {
			return fmt.Errorf("cannot set %s=%d: %w (%s)", name, value, r.Err, r.ErrMessage)
		}
	}
	return nil
}

// MayPurge returns nil if the client has the permission to delete records of a topic, which need not exist.
// It asks to delete those below offset 0. Any broker checks the permission before it looks for the partition.
func (c *Client) MayPurge(ctx context.Context, topic string) error {
	var failure error = kerr.BrokerNotAvailable
	for _, broker := range c.kgo.DiscoveredBrokers() {
		req := kmsg.NewPtrDeleteRecordsRequest()
		req.TimeoutMillis = 0
		req.Topics = []kmsg.DeleteRecordsRequestTopic{{Topic: topic, Partitions: make([]kmsg.DeleteRecordsRequestTopicPartition, 1)}}
		resp, err := req.RequestWith(ctx, broker)
		if err != nil {
			failure = err
			continue
		}

		for _, t := range resp.Topics {
			for _, p := range t.Partitions {
				if err := kerr.ErrorForCode(p.ErrorCode); isAny(err, kerr.TopicAuthorizationFailed, kerr.PolicyViolation) {
					return fmt.Errorf("cannot delete records: %w", err)
				}
			}
		}
		return nil
	}
	return failure
}

// NeverDeletes reports whether an error of MayPurge says that the cleanup policy of the topic keeps all records.
func NeverDeletes(err error) bool { return errors.Is(err, kerr.PolicyViolation) }

// LastExpired reads a changelog from an offset up to the first value whose time is not before oldest. It returns the offset
// of the last older record that it has read, or from-1. If ctx ends, the result covers what was read by then.
func (c *Client) LastExpired(ctx context.Context, p Partition, from, oldest int64) (int64, error) {
	topics, err := c.metadata(ctx, false, []string{p.Topic})
	if err != nil {
		return 0, err
	}

	last, done := from-1, false
	cursor := &Cursor{Partition: p, TopicID: topics[p.Topic].TopicID, Next: from}
	cursor.Deliver = func(batches []format.Records) error {
		for _, b := range batches {
			for r := (format.Record{}); !done && b.Next(&r); {
				done = r.Time >= oldest && r.Value != nil
				if r.Time < oldest {
					last = r.Offset
				}
			}
		}
		done = done || cursor.Next >= cursor.End
		return nil
	}

	for f := c.Fetcher(); !done; {
		if err := f.Request(ctx, []*Cursor{cursor}); err != nil || !cursor.fetching {
			return last, err
		}
		select {
		case resp := <-f.Responses:
			if err := f.Accept(resp); err != nil && ctx.Err() == nil {
				return last, err
			}
		case <-ctx.Done():
		}
		done = done || ctx.Err() != nil
	}
	return last, nil
}
