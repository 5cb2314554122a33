// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/cli/command"
	"gregor/internal/cli/connectors"
	"gregor/internal/cli/records"
	"gregor/internal/config"
)

func newTopic(e *Env) *cobra.Command {
	c := &command.Connection{Env: e}
	cmd := c.AddFlags(command.Parent("topic", "list, show, create, extend, trim and delete topics"))
	cmd.AddCommand(topicList(c), topicShow(c), topicCreate(c), topicGrow(c), topicTrim(c), topicDelete(c), connectors.TopicTable(c))
	for _, likeRpk := range []*cobra.Command{records.Produce(e), records.Consume(e)} {
		likeRpk.Hidden = true
		cmd.AddCommand(likeRpk)
	}
	return cmd
}

type topicRow struct {
	Topic      string `json:"topic"`
	Partitions int    `json:"partitions"`
	Replicas   int    `json:"replicas"`
	Records    int64  `json:"records"`
	Internal   bool   `json:"internal"`
}

func topicList(c *command.Connection) *cobra.Command {
	var internal bool
	cmd := &cobra.Command{
		Use: "list", Aliases: []string{"ls"}, Short: "list topics with the number of their records", Args: cobra.NoArgs,
		Example: "  gregor topic list\n  gregor topic list --json | jq '.[].topic'",
		RunE: func(cmd *cobra.Command, _ []string) error {
			return c.WithAdmin(cmd.Context(), func(ctx context.Context, a *kadm.Client) error {
				topics, err := a.ListTopicsWithInternal(ctx)
				if err != nil {
					return err
				}
				var names []string // Without names, kadm lists the offsets of all topics except the internal ones.
				if internal {
					names = topics.Names()
				}
				offsets, err := listPartitionOffsets(ctx, a, names...)
				if err != nil {
					return err
				}

				list := []topicRow{}
				rows := [][]any{}
				unknown := 0
				for _, t := range topics.Sorted() {
					if t.IsInternal && !internal {
						continue
					}
					r := topicRow{
						Topic: t.Topic, Partitions: len(t.Partitions), Replicas: t.Partitions.NumReplicas(), Internal: t.IsInternal,
					}
					for _, p := range t.Partitions {
						start, end, err := offsets.startAndEnd(p)
						if err != nil {
							return err
						}
						if start < 0 {
							unknown++
						}
						r.Records += end - start
					}
					list = append(list, r)
					rows = append(rows, []any{r.Topic, r.Partitions, r.Replicas, r.Records})
				}

				reportUnknownOffsets(c, unknown)
				return c.PrintTable(list, []string{"topic", "partitions", "replicas", "records"}, rows)
			})
		},
	}

	cmd.Flags().BoolVarP(&internal, "internal", "i", false, "include internal topics")
	return cmd
}

// partitionOffsets holds the start and end offsets of partitions.
type partitionOffsets struct {
	starts, ends kadm.ListedOffsets
	failed       error // of the brokers that did not return theirs
}

func listPartitionOffsets(ctx context.Context, a *kadm.Client, topics ...string) (s partitionOffsets, err error) {
	some := (*kadm.ShardErrors)(nil)
	if s.starts, err = a.ListStartOffsets(ctx, topics...); err != nil && !errors.As(err, &some) {
		return s, err
	}
	s.failed = err
	if s.ends, err = a.ListEndOffsets(ctx, topics...); err != nil && !errors.As(err, &some) {
		return s, err
	}
	s.failed = errors.Join(s.failed, err)
	return s, nil
}

// startAndEnd returns -1 for both if the partition has no leader or was deleted meanwhile.
func (s partitionOffsets) startAndEnd(p kadm.PartitionDetail) (start, end int64, err error) {
	from, hasStart := s.starts.Lookup(p.Topic, p.Partition)
	to, hasEnd := s.ends.Lookup(p.Topic, p.Partition)
	failed := errors.Join(s.failed, from.Err, to.Err)
	switch {
	case hasStart && hasEnd && from.Err == nil && to.Err == nil:
		return from.Offset, to.Offset, nil
	case p.Leader < 0, errors.Is(failed, kerr.UnknownTopicOrPartition):
		failed = nil
	}
	return -1, -1, failed
}

func reportUnknownOffsets(c *command.Connection, partitions int) {
	if partitions > 0 {
		fmt.Fprintf(c.Env.Err, "the offsets of %s are not known: gregor cluster status shows the partitions without a leader\n", command.Counted(partitions, "partition", "partitions"))
	}
}

func topicShow(c *command.Connection) *cobra.Command {
	return &cobra.Command{
		Use: "show TOPIC", Short: "show a topic's partitions", Args: cobra.ExactArgs(1), ValidArgsFunction: c.CompleteTopics,
		Example: "  gregor topic show orders",
		RunE: func(cmd *cobra.Command, args []string) error {
			return c.WithAdmin(cmd.Context(), func(ctx context.Context, a *kadm.Client) error {
				topics, err := a.ListTopicsWithInternal(ctx, args...)
				if err == nil {
					err = topics[args[0]].Err
				}
				if err != nil {
					return err
				}
				offsets, err := listPartitionOffsets(ctx, a, args...)
				if err != nil {
					return err
				}

				type row struct {
					Partition int32   `json:"partition"`
					Leader    int32   `json:"leader"`
					Replicas  []int32 `json:"replicas"`
					InSync    []int32 `json:"in_sync"`
					Start     int64   `json:"start"`
					End       int64   `json:"end"`
				}
				list := []row{}
				rows := [][]any{}
				unknown := 0
				for _, p := range topics[args[0]].Partitions.Sorted() {
					start, end, err := offsets.startAndEnd(p)
					if err != nil {
						return err
					}
					if start < 0 {
						unknown++
					}
					r := row{Partition: p.Partition, Leader: p.Leader, Replicas: p.Replicas, InSync: p.ISR, Start: start, End: end}
					list = append(list, r)
					rows = append(rows, []any{
						r.Partition, r.Leader, command.JoinIDs(r.Replicas), command.JoinIDs(r.InSync), r.Start, r.End, r.End - r.Start,
					})
				}

				reportUnknownOffsets(c, unknown)
				return c.PrintTable(list, []string{"partition", "leader", "replicas", "in sync", "start", "end", "records"}, rows)
			})
		},
	}
}

func topicCreate(c *command.Connection) *cobra.Command {
	var partitions int32
	var replicas int16
	var configs []string
	var ifNotExists bool
	cmd := &cobra.Command{
		Use: "create TOPIC...", Short: "create topics", Args: cobra.MinimumNArgs(1),
		Example: "  gregor topic create orders -p 12\n  gregor topic create users -p 3 -c cleanup.policy=compact\n" +
			"  gregor topic create clicks --if-not-exists -c retention.ms=7d -c retention.bytes=10GiB",
		RunE: func(cmd *cobra.Command, args []string) error {
			conf, err := command.ParseSettings(config.Topics, configs)
			if err != nil {
				return err
			}
			return c.WithAdmin(cmd.Context(), func(ctx context.Context, a *kadm.Client) error {
				resps, err := a.CreateTopics(ctx, partitions, replicas, conf, args...)
				if err != nil {
					return err
				}

				var failed []error
				for _, r := range resps.Sorted() {
					if ifNotExists && errors.Is(r.Err, kerr.TopicAlreadyExists) {
						result := map[string]any{"topic": r.Topic, "existed": true}
						failed = append(failed, c.PrintResult(result, "%s exists already, and is left as it is", r.Topic))
						continue
					}
					if r.Err != nil {
						failed = append(failed, command.TopicError(r.Topic, r.Err, r.ErrMessage))
						continue
					}
					result := map[string]any{
						"topic": r.Topic, "id": r.ID.String(), "partitions": r.NumPartitions, "replicas": r.ReplicationFactor,
					}
					partitions := command.Counted(r.NumPartitions, "partition", "partitions")
					if err := c.PrintResult(result, "created %s with %s", r.Topic, partitions); err != nil {
						return err
					}
				}
				return errors.Join(failed...)
			})
		},
	}

	cmd.Flags().Int32VarP(&partitions, "partitions", "p", -1, "partitions of each; -1 for the broker's num.partitions")
	cmd.Flags().Int16VarP(&replicas, "replicas", "r", -1, "replicas of each partition; -1 for the broker's default")
	cmd.Flags().StringArrayVarP(&configs, "config", "c", nil, "name=value of the topic; may be repeated")
	cmd.Flags().BoolVar(&ifNotExists, "if-not-exists", false, "succeed if a topic exists, whatever its partitions and settings are")
	_ = cmd.RegisterFlagCompletionFunc("config", command.CompleteAssignments(config.Topics))
	return cmd
}

func topicGrow(c *command.Connection) *cobra.Command {
	var partitions int
	cmd := &cobra.Command{
		Use: "grow TOPIC -p N", Short: "add partitions to a topic", Args: cobra.ExactArgs(1), ValidArgsFunction: c.CompleteTopics,
		Long:    "Add partitions to a topic. Afterwards producers may send a key to another partition than before.",
		Example: "  gregor topic grow orders -p 24",
		RunE: func(cmd *cobra.Command, args []string) error {
			return c.WithAdmin(cmd.Context(), func(ctx context.Context, a *kadm.Client) error {
				resps, err := a.UpdatePartitions(ctx, partitions, args...)
				if err != nil {
					return err
				}
				if r := resps[args[0]]; r.Err != nil {
					return command.TopicError(r.Topic, r.Err, r.ErrMessage)
				}
				result := map[string]any{"topic": args[0], "partitions": partitions}
				return c.PrintResult(result, "%s has %s now", args[0], command.Counted(partitions, "partition", "partitions"))
			})
		},
	}
	cmd.Flags().IntVarP(&partitions, "partitions", "p", 0, "new number of partitions")
	_ = cmd.MarkFlagRequired("partitions")
	return cmd
}

func topicDelete(c *command.Connection) *cobra.Command {
	return &cobra.Command{
		Use: "delete TOPIC...", Aliases: []string{"rm"}, Short: "delete topics and their records",
		Args: cobra.MinimumNArgs(1), ValidArgsFunction: c.CompleteTopics,
		Example: "  gregor topic delete old-orders",
		RunE: func(cmd *cobra.Command, args []string) error {
			return c.WithAdmin(cmd.Context(), func(ctx context.Context, a *kadm.Client) error {
				resps, err := a.DeleteTopics(ctx, args...)
				if err != nil {
					return err
				}
				var failed []error
				for _, r := range resps.Sorted() {
					if r.Err != nil {
						failed = append(failed, command.TopicError(r.Topic, r.Err, r.ErrMessage))
						continue
					}
					if err := c.PrintResult(map[string]any{"topic": r.Topic, "deleted": true}, "deleted %s", r.Topic); err != nil {
						return err
					}
				}
				return errors.Join(failed...)
			})
		},
	}
}
