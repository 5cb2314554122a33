// SPDX-License-Identifier: Apache-2.0

package records

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/base/wait"
	"gregor/internal/cli/command"
	"gregor/internal/client"
	"gregor/internal/protocol/expect"
)

// TopicFacts are what a producer must know of its topic.
type TopicFacts struct {
	name        string
	partitions  int  // 0: the topic does not exist
	limit       int  // max.message.bytes; 0: unknown
	conditional bool // false also if the settings cannot be read
	retention   topicRetention
	checked     []checkedPart
	compacted   bool
}

func (t *TopicFacts) exists() bool { return t.partitions > 0 }

// BatchBytes is the size up to which batches are filled: the largest that the topic accepts, but at
// most 1 MB, or much less for a conditional topic.
func (t *TopicFacts) BatchBytes() int {
	most := 1_000_000
	if t.conditional {
		most = expect.BatchBytes
	}
	if t.limit == 0 {
		return most
	}
	return min(t.limit, most)
}

// TooLarge names the size of a record, the limit, and the setting that raises it.
func (t *TopicFacts) TooLarge(r *kgo.Record) error {
	size := client.BatchSize(r)
	if size <= t.limit || t.limit == 0 {
		return fmt.Errorf("a batch that begins with a record of %d bytes is too large for max.message.bytes of topic %s (see gregor config show %[2]s --all)", size, t.name)
	}
	return fmt.Errorf("the record is too large: it takes %d bytes, and max.message.bytes of topic %s is %d. To raise the limit: gregor config set %[2]s max.message.bytes=%[1]d", size, t.name, t.limit)
}

func DescribeTarget(ctx context.Context, c *command.Connection, topic string) (facts TopicFacts, _ error) {
	facts.name = topic
	err := c.WithRequests(ctx, func(ctx context.Context, cl *kgo.Client) (err error) {
		if facts.partitions, _, err = countPartitions(ctx, cl, topic, false); err != nil || !facts.exists() {
			return ExplainDeniedWrite(topic, err)
		}
		return facts.readSettings(ctx, kadm.NewClient(cl))
	})
	return facts, err
}

// countPartitions returns 0 for a topic that does not exist. With create, the brokers begin to create it.
func countPartitions(ctx context.Context, to kmsg.Requestor, topic string, create bool) (int, []kmsg.MetadataResponseBroker, error) {
	req := kmsg.NewPtrMetadataRequest()
	req.Topics = []kmsg.MetadataRequestTopic{{Topic: &topic}}
	req.AllowAutoTopicCreation = create
	resp, err := req.RequestWith(ctx, to)
	if err != nil {
		return 0, nil, err
	}
	partitions := 0
	for _, t := range resp.Topics {
		if err := kerr.ErrorForCode(t.ErrorCode); err != nil && !errors.Is(err, kerr.UnknownTopicOrPartition) {
			return 0, nil, err
		}
		partitions = len(t.Partitions)
	}
	return partitions, resp.Brokers, nil
}

// readSettings changes nothing for a user who may write to the topic but not read its settings.
func (t *TopicFacts) readSettings(ctx context.Context, a *kadm.Client) error {
	found, err := a.DescribeTopicConfigs(ctx, t.name)
	if _, denied := errors.AsType[*kadm.AuthError](err); denied {
		return nil
	}
	settings := map[string]string{}
	for _, described := range found {
		for _, s := range described.Configs {
			settings[s.Key] = s.MaybeValue()
			switch s.Key {
			case "max.message.bytes":
				t.limit, err = strconv.Atoi(s.MaybeValue())
			case expect.Setting:
				t.conditional = s.MaybeValue() == expect.Conditional
			}
		}
	}
	t.retention = retentionOf(settings)
	parsed := parseTopicSettings(t.name, settings)
	t.checked, t.compacted = checkedParts(parsed.SchemaChecks), parsed.Compact
	return err
}

// topicPoll is the pause between two requests for a topic that is being changed.
const topicPoll = 50 * time.Millisecond

// createTarget has the brokers create a topic as they do for any producer, so that auto.create.topics.enable applies.
func createTarget(ctx context.Context, c *command.Connection, topic string) (TopicFacts, error) {
	err := c.WithRequests(ctx, func(ctx context.Context, cl *kgo.Client) error {
		for began, asked := time.Now(), false; time.Since(began) < command.RequestTimeout; asked = true {
			partitions, brokers, err := countPartitions(ctx, cl, topic, true)
			if errors.Is(err, kerr.TopicAuthorizationFailed) {
				return fmt.Errorf("there is no topic %s, and %w", topic, missingPermission("Create", topic))
			}
			if err != nil {
				return err
			}
			if partitions > 0 {
				return awaitPartitions(ctx, cl, topic, partitions)
			}
			if !asked && len(brokers) > 0 {
				settings := command.BrokerSettings(ctx, kadm.NewClient(cl), brokers[0].NodeID)
				if settings["auto.create.topics.enable"] == "false" {
					return fmt.Errorf("there is no topic %s, and auto.create.topics.enable is false: run gregor topic create %[1]s", topic)
				}
			}
			if err := wait.Sleep(ctx, topicPoll); err != nil {
				return err
			}
		}
		return fmt.Errorf("there is no topic %s, and the brokers do not create it: run gregor topic create %[1]s", topic)
	})
	if err != nil {
		return TopicFacts{name: topic}, err
	}
	return DescribeTarget(ctx, c, topic)
}

func growTarget(ctx context.Context, c *command.Connection, topic string, partitions int) error {
	return c.WithRequests(ctx, func(ctx context.Context, cl *kgo.Client) error {
		resps, err := kadm.NewClient(cl).UpdatePartitions(ctx, partitions, topic)
		if err != nil {
			return err
		}
		if r := resps[topic]; r.Err != nil {
			return fmt.Errorf("cannot add the partitions that the input names: %w", command.TopicError(topic, r.Err, r.ErrMessage))
		}
		return awaitPartitions(ctx, cl, topic, partitions)
	})
}

// checkMayRemoveAgeLimit needs no topic, because brokers check the permission first. It leaves all other errors to removeAgeLimit.
func checkMayRemoveAgeLimit(ctx context.Context, c *command.Connection, topic string) error {
	return c.WithAdmin(ctx, func(ctx context.Context, a *kadm.Client) error {
		resps, _ := a.ValidateAlterTopicConfigs(ctx, noAgeLimit(), topic)
		if resp, _ := resps.On(topic, nil); errors.Is(resp.Err, kerr.TopicAuthorizationFailed) {
			return missingPermission("AlterConfigs", topic)
		}
		return nil
	})
}

func noAgeLimit() []kadm.AlterConfig {
	return []kadm.AlterConfig{{Op: kadm.SetConfig, Name: "retention.ms", Value: new("-1")}}
}

func removeAgeLimit(ctx context.Context, c *command.Connection, topic string) error {
	return c.WithRequests(ctx, func(ctx context.Context, cl *kgo.Client) error {
		resps, err := kadm.NewClient(cl).AlterTopicConfigs(ctx, noAgeLimit(), topic)
		if err != nil {
			return err
		}
		resp, err := resps.On(topic, nil)
		switch {
		case err != nil:
			return err
		case errors.Is(resp.Err, kerr.TopicAuthorizationFailed):
			return missingPermission("AlterConfigs", topic)
		case resp.Err != nil:
			return command.TopicError(topic, resp.Err, resp.ErrMessage)
		}
		return nil
	})
}

// awaitPartitions returns when every broker that responds knows the partitions, because a producer may ask any of them.
func awaitPartitions(ctx context.Context, cl *kgo.Client, topic string, wanted int) error {
	_, brokers, err := countPartitions(ctx, cl, topic, false)
	if err != nil {
		return err
	}
	for _, b := range brokers {
		for {
			if known, _, err := countPartitions(ctx, cl.Broker(int(b.NodeID)), topic, false); err != nil || known >= wanted {
				break
			}
			if err := wait.Sleep(ctx, topicPoll); err != nil {
				return err
			}
		}
	}
	return nil
}
