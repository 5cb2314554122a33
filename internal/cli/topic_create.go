// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/base/plural"
	"gregor/internal/cli/command"
	"gregor/internal/client/retention"
	"gregor/internal/client/usage"
	"gregor/internal/config"
)

// topicShape is what a new topic gets. A number of -1 is left to the brokers.
type topicShape struct {
	partitions int32
	replicas   int16
	settings   map[string]*string
}

// like completes the shape by that of an existing topic. It fails if the settings cannot be read, because a copy with
// the brokers' default retention could lose its records.
func (s topicShape) like(ctx context.Context, c *command.Connection, cl *kgo.Client, model string, names ...string) (topicShape, error) {
	t, err := describeTopic(ctx, kadm.NewClient(cl), model)
	if errors.Is(err, kerr.UnknownTopicOrPartition) {
		return s, command.TopicError(model, err, "")
	} else if err != nil {
		return s, err
	}
	settings, err := retention.ReadTopic(ctx, cl.Request, model)
	if err != nil {
		return s, fmt.Errorf("the settings of %s cannot be read, which needs DescribeConfigs on it: %w", model, err)
	}

	if s.partitions == -1 {
		s.partitions = int32(len(t[model].Partitions))
	}
	if s.replicas == -1 {
		usage.DropAddedReplicas(ctx, kadm.NewClient(cl), t)
		s.replicas = int16(usage.Replicas(t[model]))
	}
	for _, note := range s.fitFlushReplicas(settings, names) {
		fmt.Fprintln(c.Env.Err, "note:", note)
	}
	copied := map[string]*string{}
	for name, value := range settings.Own {
		if config.NewTopicScopes.Includes(name) {
			copied[name] = &value
		}
	}
	maps.Copy(copied, s.settings)
	_, hasChosenGroups := s.settings[config.TopicRetentionGroups]
	if groups := config.GroupRetentionOf(settings.Own).Groups; len(groups) > 0 && !hasChosenGroups {
		warn(c, inheritedGroupsWarning(model, names, groups))
	}
	s.settings = copied
	return s, nil
}

// inheritedGroupsWarning is for new topics that take gregor.retention.groups from their model. Leaving the setting out instead would
// let retention.ms delete the copies of the old records that the model has kept for these groups.
func inheritedGroupsWarning(model string, names, groups []string) string {
	return fmt.Sprintf("%s has %s=%s, so retention also waits for these groups in %s, and deletes no record there that they have not "+
		"finished. For plain retention, add -c %[2]s= -c %[5]s=-1",
		model, config.TopicRetentionGroups, strings.Join(groups, ","), strings.Join(names, ", "), config.TopicRetentionFinishedMs)
}

// fitFlushReplicas removes gregor.flush.replicas=all-but-one from the model's settings, if the new topics cannot have it. A value
// that the user has chosen stays, so that the brokers refuse it.
func (s topicShape) fitFlushReplicas(model retention.Topic, names []string) (notes []string) {
	if _, isChosen := s.settings[config.TopicFlushReplicas]; isChosen {
		return nil
	}
	after := maps.Clone(model.Own)
	for name, value := range s.settings {
		after[name] = command.Deref(value)
	}

	for _, name := range names {
		if err := config.ValidateNewAllButOne(name, after, int(s.replicas), model.Inherited["min.insync.replicas"]); err != nil {
			config.DropAllButOne(model.Own)
			notes = append(notes, config.FlushAllNote(name, err))
		}
	}
	return notes
}

func createdResult(r kadm.CreateTopicResponse) map[string]any {
	return map[string]any{"topic": r.Topic, "id": r.ID.String(), "partitions": r.NumPartitions, "replicas": r.ReplicationFactor}
}

func printExisting(c *command.Connection, topic string) error {
	return c.PrintResult(map[string]any{"topic": topic, "existed": true}, "%s exists already, and is left as it is", topic)
}

func topicCreate(c *command.Connection) *cobra.Command {
	var shape topicShape
	var like, queueGroup string
	var configs []string
	var ifNotExists bool
	cmd := &cobra.Command{
		Use: "create TOPIC...", Short: "create topics", Args: cobra.MinimumNArgs(1),
		Long: "Create topics. With --queue, the topic keeps each job until the share group has finished it, and for a\n" +
			"day longer. The group is created with the topic. It starts with the oldest job, retries after a delay, and\n" +
			"copies failed jobs to a dead-letter topic. The command prints these settings, and you can repeat it after\n" +
			"an interruption.",
		Example: "  gregor topic create orders -p 12\n  gregor topic create users -p 3 -c cleanup.policy=compact\n" +
			"  gregor topic create clicks --if-not-exists -c retention.ms=7d -c retention.bytes=10GiB\n" +
			"  gregor topic create orders-copy --like orders\n  gregor topic create jobs --queue workers",
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			if err := command.CheckNotEmpty(cmd, "like", "queue"); err != nil {
				return err
			}
			if err := command.CheckExclusions(cmd, [][]string{{"queue", "like"}}); err != nil {
				return err
			}
			shape.settings, err = command.ParseSettings(config.Topics, configs)
			if err != nil {
				return err
			}
			if queueGroup != "" && len(args) > 1 {
				return command.Usagef("--queue creates one topic at a time")
			}
			if queueGroup != "" {
				q := &queueCreation{Connection: c, topic: args[0], group: queueGroup, shape: shape, ifNotExists: ifNotExists}
				return q.run(cmd.Context())
			}
			return c.WithRequests(cmd.Context(), func(ctx context.Context, cl *kgo.Client) (err error) {
				if like != "" {
					shape, err = shape.like(ctx, c, cl, like, args...)
				}
				if err != nil {
					return err
				}
				resps, err := kadm.NewClient(cl).CreateTopics(ctx, shape.partitions, shape.replicas, shape.settings, args...)
				if err != nil {
					return err
				}

				var failed []error
				for _, r := range resps.Sorted() {
					if ifNotExists && errors.Is(r.Err, kerr.TopicAlreadyExists) {
						failed = append(failed, printExisting(c, r.Topic))
						continue
					}
					if r.Err != nil {
						failed = append(failed, command.TopicError(r.Topic, r.Err, r.ErrMessage))
						continue
					}
					partitions := plural.Count(r.NumPartitions, "partition")
					if err := c.PrintResult(createdResult(r), "created %s with %s", r.Topic, partitions); err != nil {
						return err
					}
					warnOfNamedGroups(ctx, c, cl, r.Topic, int(r.NumPartitions), shape.settings[config.TopicRetentionGroups])
					warnOfMissingCopies(ctx, c, cl, kmsg.ConfigResourceTypeTopic, r.Topic, shape.settings)
				}
				return errors.Join(failed...)
			})
		},
	}

	cmd.Flags().Int32VarP(&shape.partitions, "partitions", "p", -1, "partitions of each; -1 for the broker's num.partitions")
	cmd.Flags().Int16VarP(&shape.replicas, "replicas", "r", -1, "replicas of each partition; -1 for the broker's default, which --queue raises to 3 if it can")
	cmd.Flags().StringArrayVarP(&configs, "config", "c", nil, "name=value of the topic; may be repeated")
	cmd.Flags().StringVar(&like, "like", "", "topic whose partitions, replicas and settings are taken, unless -p, -r or -c gives others")
	_ = cmd.RegisterFlagCompletionFunc("like", c.CompleteTopics)
	cmd.Flags().StringVar(&queueGroup, "queue", "", "share group for which the topic becomes a work queue that loses no job")
	_ = cmd.RegisterFlagCompletionFunc("queue", c.CompleteGroups)
	cmd.Flags().BoolVar(&ifNotExists, "if-not-exists", false, "succeed if a topic exists, whatever its partitions and settings are")
	_ = cmd.RegisterFlagCompletionFunc("config", command.CompleteAssignments(config.Topics))
	return cmd
}
