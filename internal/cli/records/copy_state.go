// SPDX-License-Identifier: Apache-2.0

package records

import (
	"context"
	"errors"
	"fmt"
	"maps"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/cli/command"
	"gregor/internal/client"
	"gregor/internal/client/fetch"
	"gregor/internal/client/retention"
	"gregor/internal/config"
)

// topicState is the source or the target of a copy at one time. The slices have an entry for each partition.
type topicState struct {
	name         string
	id           [16]byte
	partitions   []client.TopicPartition
	starts, ends []int64
	settings     map[string]string // It includes the inherited settings.
	config       config.Topic
}

func (t *topicState) exists() bool { return len(t.partitions) > 0 }

func (t *topicState) setSettings(settings map[string]string) {
	t.settings = settings
	t.config = parseTopicSettings(t.name, settings)
}

// parseTopicSettings needs no defaults of a broker, because a topic's description includes them.
func parseTopicSettings(topic string, described map[string]string) config.Topic {
	return new(config.Broker).Topic(topic, described)
}

// readState returns a state without partitions if the topic does not exist.
func readState(ctx context.Context, c *command.Connection, topic string) (t topicState, _ error) {
	err := c.WithRequests(ctx, func(ctx context.Context, cl *kgo.Client) error {
		t = topicState{name: topic}
		metadata, err := fetch.Describe(ctx, cl, topic)
		switch {
		case errors.Is(err, kerr.UnknownTopicOrPartition):
			return nil
		case errors.Is(err, kerr.TopicAuthorizationFailed):
			return missingPermission("Describe", topic)
		case errors.Is(err, kerr.InvalidTopicException):
			return fmt.Errorf("%q is not a valid name for a topic", topic)
		case err != nil:
			return err
		}
		t.id = metadata.Topics[0].TopicID
		for p := range metadata.Topics[0].Partitions {
			t.partitions = append(t.partitions, client.TopicPartition{Topic: topic, Partition: int32(p)})
		}

		described, err := retention.ReadTopic(ctx, cl.Request, topic)
		if errors.Is(err, kerr.TopicAuthorizationFailed) {
			return missingPermission("DescribeConfigs", topic)
		} else if err != nil {
			return err
		}
		maps.Copy(described.Inherited, described.Own)
		t.setSettings(described.Inherited)

		if t.starts, err = listChosen(ctx, kadm.NewClient(cl), client.AtStart(), t.partitions); err != nil {
			return err
		}
		t.ends, err = listChosen(ctx, kadm.NewClient(cl), client.AtEnd(false), t.partitions)
		return err
	})
	return t, err
}

// readAgain returns the present state, provided that its offsets can be compared with those of t.
func (t *topicState) readAgain(ctx context.Context, c *command.Connection) (topicState, error) {
	now, err := readState(ctx, c, t.name)
	switch {
	case err != nil:
		return now, err
	case !now.exists() || now.id != t.id:
		return now, fmt.Errorf("%s was deleted during the copy", t.name)
	case len(now.partitions) != len(t.partitions):
		return now, fmt.Errorf("%s got more partitions during the copy", t.name)
	}
	return now, nil
}
