// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/cli/command"
	"gregor/internal/cli/records"
	"gregor/internal/client/usage"
	"gregor/internal/config"
)

func topicCopy(c *command.Connection) *cobra.Command {
	var job records.Copy
	var configs []string
	chosen := &job.Chosen
	job.Like = func(ctx context.Context, cl *kgo.Client) (records.Shape, error) {
		shape, err := topicShape{chosen.Partitions, chosen.Replicas, chosen.Settings}.like(ctx, c, cl, job.Source, job.Target)
		return records.Shape{Partitions: shape.partitions, Replicas: shape.replicas, Settings: shape.settings}, err
	}

	cmd := &cobra.Command{
		Use: "copy SOURCE TARGET", Short: "copy a topic's records into a new topic", Args: cobra.ExactArgs(2), ValidArgsFunction: c.CompleteTopics,
		Long: "Create TARGET like SOURCE, copy the committed records, and check the result. A TARGET that exists\n" +
			"must be empty. The records keep their keys, values, headers, timestamps, partitions and\n" +
			"compression, and get new offsets. ACLs and the offsets of groups are not copied.\n\n" +
			"With another number of partitions, or with --partitioner, each record goes to the partition of\n" +
			"its key. The partitions of SOURCE are then merged by timestamp, and each keeps its order.\n\n" +
			"The exit status is 0 only if every committed record that SOURCE had at the start was copied.",
		Example: "  gregor topic copy customers clients\n  gregor topic copy events events-3 --partitions 3 --partitioner librdkafka",
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			job.Connection = *c
			job.Source, job.Target = args[0], args[1]
			job.Losses = (&lossAcceptance{topic: job.Source}).findLosses
			if err := checkCopy(cmd, &job); err != nil {
				return err
			}
			if chosen.Settings, err = command.ParseSettings(config.Topics, configs); err != nil {
				return err
			}
			if err := job.Run(cmd.Context()); err != nil {
				return err
			}
			noteRightsOfCopy(cmd.Context(), c, job.Source, job.Target)
			return nil
		},
	}

	f := cmd.Flags()
	f.Int32VarP(&chosen.Partitions, "partitions", "p", -1, "partitions of the target; -1 for as many as the source has")
	f.Int16VarP(&chosen.Replicas, "replicas", "r", -1, "replicas of each partition; -1 for as many as the source has")
	f.StringArrayVarP(&configs, "config", "c", nil, "name=value of the target, in place of the source's; may be repeated")
	f.StringVar(&job.Partitioner, "partitioner", "", "place keys as this client does: java, librdkafka or sarama; by default, java, if the number of partitions changes")
	f.DurationVar(&job.Wait, "wait", 10*time.Second, "how long to wait for the source's open transactions to end")
	f.StringVar(&job.URL, "registry", "", "URLs of the schema registry, for a target with a schema check; by default, the one that gregor consume uses")
	command.CompleteFlag(cmd, "partitioner", "java", "librdkafka", "sarama")
	_ = cmd.RegisterFlagCompletionFunc("config", command.CompleteAssignments(config.Topics))
	return cmd
}

// noteRightsOfCopy says nothing if the cluster is known to have no access control.
func noteRightsOfCopy(ctx context.Context, c *command.Connection, source, target string) {
	ctx, cancel := context.WithTimeout(ctx, command.RequestTimeout)
	defer cancel()

	isOpen := false
	_ = c.Quiet().WithClient(ctx, func(ctx context.Context, cl *kgo.Client, _ *kadm.Client) error {
		isOpen = usage.LacksAccessControl(ctx, cl)
		return nil
	})
	if !isOpen {
		fmt.Fprintf(c.Env.Err, "note: rights are not copied: the ACLs of %s stay behind, including those that deny. "+
			"Compare both topics with gregor acl list before clients use %s\n", source, target)
	}
}

func checkCopy(cmd *cobra.Command, job *records.Copy) error {
	switch chosen := job.Chosen; {
	case job.Source == "" || job.Target == "":
		return command.Usagef("an argument is empty")
	case job.Source == job.Target:
		return command.Usagef("the source and the target are the same topic; to copy to another cluster, see gregor link")
	case chosen.Partitions == 0 || chosen.Partitions < -1 || chosen.Replicas == 0 || chosen.Replicas < -1:
		return command.Usagef("--partitions and --replicas must be 1 or more")
	case job.Wait < 0:
		return command.Usagef("--wait must not be negative")
	}
	return command.CheckNotEmpty(cmd, "partitioner", "registry")
}
