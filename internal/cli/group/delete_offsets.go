// SPDX-License-Identifier: Apache-2.0

package group

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/cli/command"
	"gregor/internal/client"
	"gregor/internal/client/admin"
	"gregor/internal/client/usage"
)

func groupDeleteOffsets(c *command.Connection) *cobra.Command {
	var topics []string
	var dryRun bool
	cmd := &cobra.Command{
		Use: "delete-offsets GROUP --topic TOPIC", Aliases: []string{"offset-delete"}, Short: "delete a group's offsets for topics",
		Args: cobra.ExactArgs(1), ValidArgsFunction: c.CompleteGroups,
		Long: "Delete a group's offsets for topics that it no longer reads, so that they stop counting as lag.\n" +
			"No member may be subscribed to them. A share group must have no members.",
		Example: "  gregor group delete-offsets billing --topic old-orders",
		RunE: func(cmd *cobra.Command, args []string) error {
			topics = admin.SortedSet(topics)
			return c.WithRequests(cmd.Context(), func(ctx context.Context, cl *kgo.Client) error {
				if err := deleteOffsets(ctx, cl, args[0], topics, dryRun); err != nil {
					return err
				}

				for _, warning := range usage.HarmOfDeletingOffsets(ctx, cl.Request, args[0], topics) {
					fmt.Fprintln(c.Env.Err, "warning:", command.EscapeControls(warning))
				}

				result := map[string]any{"group": args[0], "topics": topics, "deleted": !dryRun}
				if dryRun {
					result["dry_run"] = true
					return c.PrintResult(result, "would delete the offsets of %s for %s", args[0], strings.Join(topics, ", "))
				}
				return c.PrintResult(result, "deleted the offsets of %s for %s", args[0], strings.Join(topics, ", "))
			})
		},
	}

	cmd.Flags().StringArrayVarP(&topics, "topic", "t", nil, "topic whose offsets to delete; may be repeated")
	cmd.Flags().BoolVar(&dryRun, "dry-run", false, "only list the topics whose offsets would be deleted")
	_ = cmd.MarkFlagRequired("topic")
	_ = cmd.RegisterFlagCompletionFunc("topic", c.CompleteTopics)
	return cmd
}

func deleteOffsets(ctx context.Context, cl *kgo.Client, group string, topics []string, dryRun bool) error {
	g, err := admin.GroupWithLag(ctx, cl, group)
	if err != nil {
		return err
	}

	committed := kadm.TopicsSet{}
	for tp := range g.Committed() {
		committed.Add(tp.Topic, tp.Partition)
	}

	chosen := kadm.TopicsSet{}
	for _, topic := range topics {
		if len(committed[topic]) == 0 {
			return fmt.Errorf("%s has no offsets for %s (see gregor group show)", group, topic)
		}
		chosen[topic] = committed[topic]
	}

	if dryRun {
		return nil
	}
	if g.Type == admin.ShareGroup {
		return deleteShareOffsets(ctx, cl, group, topics)
	}

	results, err := kadm.NewClient(cl).DeleteOffsets(ctx, group, chosen)
	if err != nil {
		return err
	}

	failed := map[string]error{}
	results.EachError(func(topic string, _ int32, err error) { failed[topic] = err })
	return deletionError(topics, failed)
}

func deleteShareOffsets(ctx context.Context, cl *kgo.Client, group string, topics []string) error {
	req := kmsg.NewPtrDeleteShareGroupOffsetsRequest()
	req.GroupID = group
	for _, topic := range topics {
		req.Topics = append(req.Topics, kmsg.DeleteShareGroupOffsetsRequestTopic{Topic: topic})
	}

	resp, err := req.RequestWith(ctx, cl)
	if err != nil {
		return err
	}
	if err := client.CodeError(resp.ErrorCode, resp.ErrorMessage); err != nil {
		return err
	}

	failed := map[string]error{}
	for _, t := range resp.Topics {
		if t.ErrorCode != 0 {
			failed[t.Topic] = client.CodeError(t.ErrorCode, t.ErrorMessage)
		}
	}
	return deletionError(topics, failed)
}

// deletionError also names the topics that succeeded, because the coordinator decides on each by itself.
func deletionError(topics []string, failed map[string]error) error {
	if len(failed) == 0 {
		return nil
	}

	var lines []string
	for _, topic := range topics {
		switch err := failed[topic]; {
		case err == nil:
			lines = append(lines, topic+": the offsets were deleted")
		case errors.Is(err, kerr.GroupSubscribedToTopic):
			lines = append(lines, topic+": the group is subscribed to it; stop those consumers first")
		default:
			lines = append(lines, topic+": "+client.ErrorText(err))
		}
	}
	return errors.New(strings.Join(lines, "\n"))
}
