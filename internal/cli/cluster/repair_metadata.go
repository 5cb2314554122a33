// SPDX-License-Identifier: Apache-2.0

package cluster

import (
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"gregor/internal/cli/command"
	"gregor/internal/cli/kafka"
	"gregor/internal/config"
)

// newRepairMetadata marks the metadata directory of a stopped node for a repair at its next start.
func newRepairMetadata(c *command.Connection) *cobra.Command {
	var alone, dryRun bool
	cmd := &cobra.Command{
		Use: "repair-metadata DIR", Short: "recover a node from the readable part of a damaged metadata log", Args: cobra.ExactArgs(1),
		Long: "For a node that does not start because its metadata log is damaged and no other controller\n" +
			"has a copy. The node must be stopped. At its next start it creates a new log from the newest\n" +
			"valid snapshot, every readable change after it, and the topics whose records are on its disks.\n" +
			"The damaged log is kept beside it. DIR is metadata.log.dir, by default the first of log.dirs.\n\n" +
			"If other controllers exist, a node repairs its log from theirs automatically. Only if a majority\n" +
			"of them is lost permanently, stop the remaining ones and run this with --only-controller on the\n" +
			"one with the newest log. It becomes the only voter, and the others can join it.\n\n" +
			"Changes after the end of that log are lost. Brokers have copies too, which may be newer: compare\n" +
			"them with --dry-run. Brokers keep the logs of lost topics; see gregor cluster kept.\n" +
			"They remove no records by retention or compaction until you unset gregor.retention.hold.",
		Example: "  gregor cluster repair-metadata /var/lib/gregor\n  gregor cluster repair-metadata --dry-run /var/lib/gregor",
		RunE: func(_ *cobra.Command, args []string) error {
			if dryRun {
				return inspectMetadata(c, args[0])
			}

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
			return c.PrintResult(r, "the next start recovers the metadata: topics %d, %s\n"+
				"start the node now; then gregor cluster kept list shows the logs of topics that the metadata lack\n"+
				"retention and compaction are held, and ending the hold deletes the records that the recovered settings do not keep\n"+
				"check the settings, then run: gregor config set brokers --unset %s",
				r.Topics, lostChanges(r), config.HoldRetention)
		},
	}
	cmd.Flags().BoolVar(&alone, "only-controller", false, "remove the other controllers from the quorum, because they are lost permanently")
	cmd.Flags().BoolVar(&dryRun, "dry-run", false, "show how new the log is, and change nothing; the node may be running")
	return cmd
}

func inspectMetadata(c *command.Connection, dir string) error {
	r, err := kafka.InspectMetadata(dir)
	if err != nil {
		return err
	}
	for _, d := range r.Damage {
		fmt.Fprintln(c.Env.Err, d)
	}
	return c.PrintResult(r, "incarnation %d, term %d, index %d, topics %d", r.Founding, r.Term, r.Index, r.Topics)
}

func lostChanges(r kafka.MetadataRepair) string {
	if r.Missing > 0 {
		return fmt.Sprintf("changes lost: at least %d, and any after term %d, index %d", r.Missing, r.Term, r.Index)
	}
	return fmt.Sprintf("changes lost: unknown, because this log cannot show any after term %d, index %d", r.Term, r.Index)
}
