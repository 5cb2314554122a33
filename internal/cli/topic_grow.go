// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/base/plural"
	"gregor/internal/cli/command"
	"gregor/internal/client/usage"
)

// growth adds partitions to a topic.
type growth struct {
	*command.Connection
	topic         string
	partitions    int
	dryRun, force bool
}

func topicGrow(c *command.Connection) *cobra.Command {
	g := &growth{Connection: c}
	cmd := &cobra.Command{
		Use: "grow TOPIC -p N", Short: "add partitions to a topic", Args: cobra.ExactArgs(1), ValidArgsFunction: c.CompleteTopics,
		Long: "Add partitions to a topic. Afterwards producers may send a key to another partition than before.\n" +
			"Partitions cannot be removed again.",
		Example: "  gregor topic grow orders -p 24 --dry-run\n  gregor topic grow orders -p 24",
		RunE: func(cmd *cobra.Command, args []string) error {
			g.topic = args[0]
			if harm := usage.HarmOfGrowing(g.topic); harm != "" && !g.force {
				return fmt.Errorf("nothing was changed. %s To add partitions anyway, use --force", harm)
			}
			return c.WithRequests(cmd.Context(), g.run)
		},
	}

	cmd.Flags().IntVarP(&g.partitions, "partitions", "p", 0, "new number of partitions")
	cmd.Flags().BoolVar(&g.dryRun, "dry-run", false, "check the change and show its warnings, without making it")
	cmd.Flags().BoolVar(&g.force, "force", false, forceHelp)
	_ = cmd.MarkFlagRequired("partitions")
	return cmd
}

func (g *growth) run(ctx context.Context, cl *kgo.Client) error {
	owner := readOwners(ctx, cl, g.topic)[g.topic]
	if owner.Runs() && !g.force {
		return fmt.Errorf("nothing was changed. %s To add partitions anyway, use --force", sentences(owner.HarmOfGrowing(g.topic)))
	}

	skip := g.skipWarning(ctx, cl)
	update := kadm.NewClient(cl).UpdatePartitions
	if g.dryRun {
		update = kadm.NewClient(cl).ValidateUpdatePartitions
	}
	resps, err := update(ctx, g.partitions, g.topic)
	if err != nil {
		return err
	}
	if r := resps[g.topic]; r.Err != nil {
		return command.TopicError(r.Topic, r.Err, r.ErrMessage)
	}

	warn(g.Connection, usage.HarmOfGrowing(g.topic), owner.HarmOfGrowing(g.topic), usage.KeysMove)
	if skip != "" {
		warn(g.Connection, skip)
	}
	result := map[string]any{"topic": g.topic, "partitions": g.partitions}
	partitions := plural.Count(g.partitions, "partition")
	if g.dryRun {
		result["dry_run"] = true
		return g.PrintResult(result, "%s would have %s", g.topic, partitions)
	}
	return g.PrintResult(result, "%s has %s now", g.topic, partitions)
}

// skipWarning returns "" if no group can skip records of the new partitions, or get them out of order.
func (g *growth) skipWarning(ctx context.Context, cl *kgo.Client) string {
	ctx, cancel := context.WithTimeout(ctx, planTime(ctx))
	defer cancel()
	return usage.SkipWarning(ctx, cl, g.topic)
}
