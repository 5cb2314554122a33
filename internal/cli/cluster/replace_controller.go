// SPDX-License-Identifier: Apache-2.0

package cluster

import (
	"context"
	"fmt"
	"strconv"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/cli/command"
	"gregor/internal/client/voters"
)

// newReplaceController replaces the voter of a controller that was started with an empty disk.
func newReplaceController(c *command.Connection) *cobra.Command {
	return &cobra.Command{
		Use: "replace-controller ID", Short: "make a controller that lost its metadata directory a voter again", Args: cobra.ExactArgs(1),
		Long: "For a controller that was started with an empty disk. It is an observer, and the directory that\n" +
			"it lost is still a voter. This removes the lost directory from the voters and adds the new one.\n" +
			"With controller.quorum.auto.join.enable=true controllers do this automatically.",
		Example: "  gregor cluster replace-controller 2",
		RunE: func(cmd *cobra.Command, args []string) error {
			id, err := strconv.ParseInt(args[0], 10, 32)
			if err != nil || id < 0 {
				return command.Usagef("%q is no node id", args[0])
			}
			var r voters.Promoted
			err = c.WithClient(cmd.Context(), func(ctx context.Context, cl *kgo.Client, _ *kadm.Client) error {
				r, err = voters.Promote(ctx, cl, int32(id))
				return err
			})
			if err != nil {
				return err
			}
			if r.Before == "" {
				return c.PrintResult(r, "controller %d is a voter now, with directory %s", r.ID, r.Directory)
			}
			return c.PrintResult(r, "controller %d is a voter again, with directory %s instead of %s", r.ID, r.Directory, r.Before)
		},
	}
}

// lostVoteAdvice returns the command to run if a controller's metadata directory is not the one that
// is a voter. The command must work as it is pasted.
func (v *clusterView) lostVoteAdvice(id int32) string {
	at := ""
	for _, b := range v.Brokers {
		if !b.Fenced {
			at = " -b " + b.Address
			break
		}
	}
	return fmt.Sprintf("controller %d has a new metadata directory, and the voter is still the old one. To replace it: gregor cluster replace-controller %d%s", id, id, at)
}
