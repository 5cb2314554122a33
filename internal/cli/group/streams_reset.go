// SPDX-License-Identifier: Apache-2.0

package group

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/base/plural"
	"gregor/internal/cli/command"
	"gregor/internal/cli/kafka"
	"gregor/internal/client"
	"gregor/internal/client/admin"
	"gregor/internal/client/position"
	"gregor/internal/client/streamsapp"
)

// applicationReset makes an application start again without state.
type applicationReset struct {
	seek
	force bool
}

func streamsReset(c *command.Connection) *cobra.Command {
	r := &applicationReset{seek: seek{Connection: c}}
	var to string
	cmd := &cobra.Command{
		Use: "reset APPLICATION", Short: "delete the state of a stopped application and rewind its input",
		Args: cobra.ExactArgs(1), ValidArgsFunction: c.CompleteGroups,
		Long: "Delete an application's changelog and repartition topics and set the offsets of its input.\n" +
			"It may then start with a different topology. Output topics keep their records.\nWithout --execute the changes are shown and not made.",
		Example: "  gregor streams reset word-count\n  gregor streams reset word-count --to 24h --execute",
		RunE: func(cmd *cobra.Command, args []string) error {
			r.group = args[0]
			if err := r.readPosition(to); err != nil {
				return err
			}
			if position.LooksRelative(to) {
				fmt.Fprintf(c.Env.Err, "--to %s is not a relative move: it means the same as without the sign\n", to)
			}
			return c.WithRequests(cmd.Context(), r.run)
		},
	}
	cmd.Flags().StringVar(&to, "to", "start", command.PositionForms)
	command.CompleteFlag(cmd, "to", command.PositionWords...)
	cmd.Flags().BoolVar(&r.force, "force", false, "remove the members of stopped instances whose sessions have not expired yet")
	cmd.Flags().BoolVar(&r.execute, "execute", false, "make the changes")
	return cmd
}

func (r *applicationReset) run(ctx context.Context, cl *kgo.Client) error {
	a, err := findApplication(ctx, cl, r.group)
	if err != nil {
		return err
	}
	input := a.existing(inputTopic)
	internal := streamsapp.Deletable(a.ID, a.existing(repartitionSource, changelogTopic), input)
	var offsets map[client.TopicPartition]int64
	if len(input) > 0 { // no topic would mean all
		if offsets, err = admin.FindOffsets(ctx, kadm.NewClient(cl), r.to.Start, input); err != nil {
			return err
		}
	}
	if a.Inferred {
		fmt.Fprintln(r.Env.Err, inferredNote)
	}
	verb, note := "would delete", "nothing is changed without --execute"
	if r.execute {
		if err := r.apply(ctx, cl, a, offsets, internal); err != nil {
			return err
		}
		verb = "deleted"
		note = "if the application is in Java, delete the state directory of each instance before it starts"
	}
	if err := r.print(a.Group, offsets, map[string]any{"application": a.ID, "deleted_topics": internal}); err != nil {
		return err
	}
	if !r.JSON {
		for _, topic := range internal {
			fmt.Fprintln(r.Env.Out, verb, topic)
		}
	}
	fmt.Fprintln(r.Env.Err, note)
	return nil
}

func (r *applicationReset) apply(
	ctx context.Context, cl *kgo.Client, a *application, offsets map[client.TopicPartition]int64, internal []string,
) error {
	if len(a.Members) > 0 {
		if !r.force {
			return fmt.Errorf("%s has %s: stop all instances, then wait for their sessions to expire or add --force", a.ID, plural.Count(len(a.Members), "member"))
		}
		if err := kafka.RemoveStreamsMembers(ctx, cl, a.ID); err != nil {
			return err
		}
	}
	return streamsapp.Reset(ctx, cl, a.ID, a.Type == admin.StreamsGroup, offsets, internal)
}
