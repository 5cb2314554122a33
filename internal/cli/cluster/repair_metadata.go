// SPDX-License-Identifier: Apache-2.0

package cluster

import (
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"gregor/internal/cli/command"
	"gregor/internal/cli/kafka"
)

// newRepairMetadata marks the metadata directory of a stopped node for a repair at its next start.
func newRepairMetadata(c *command.Connection) *cobra.Command {
	var alone bool
	cmd := &cobra.Command{
		Use: "repair-metadata DIR", Short: "recover a node from the readable part of a damaged metadata log", Args: cobra.ExactArgs(1),
		Long: "For a node that does not start because its metadata log is damaged and no other controller\n" +
			"has a copy. The node must be stopped. At its next start it creates a new log from the newest\n" +
			"valid snapshot, every readable change after it, and the topics whose records are on its disks.\n" +
			"The damaged log is kept beside it. DIR is metadata.log.dir, by default the first of log.dirs.\n\n" +
			"If other controllers exist, a node repairs its log from theirs automatically. Only if a majority\n" +
			"of them is lost permanently, stop the remaining ones and run this with --only-controller on the\n" +
			"one with the newest log. It becomes the only voter, and the others can join it.",
		Example: "  gregor cluster repair-metadata /var/lib/gregor",
		RunE: func(_ *cobra.Command, args []string) error {
			r, err := kafka.RepairMetadata(args[0], alone)
			if errors.Is(err, kafka.ErrOtherControllers) {
				return fmt.Errorf("the voters are %s: start them, and this node repairs its log from theirs. Only if a majority of them is lost permanently, add --only-controller", command.JoinIDs(r.Voters))
			}
			if err != nil {
				return err
			}
			for _, d := range r.Damage {
				fmt.Fprintln(c.Env.Err, d)
			}
			return c.PrintResult(r, "the next start recovers the metadata: topics %d, changes known to be lost %d; topics whose records are on disk are added\nstart the node now", r.Topics, r.Missing)
		},
	}
	cmd.Flags().BoolVar(&alone, "only-controller", false, "remove the other controllers from the quorum, because they are lost permanently")
	return cmd
}
