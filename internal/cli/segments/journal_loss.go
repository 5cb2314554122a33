// SPDX-License-Identifier: Apache-2.0

package segments

import (
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"gregor/internal/base/vfs"
	"gregor/internal/broker/node/takeover"
	"gregor/internal/broker/storage"
	"gregor/internal/cli/command"
)

// journalLoss is the result for one log directory.
type journalLoss struct {
	Dir      string `json:"dir"`
	Journal  string `json:"journal,omitempty"`
	Problem  string `json:"problem,omitempty"`
	Accepted bool   `json:"accepted"`
}

func (l journalLoss) String() string {
	switch {
	case l.Accepted:
		return l.Dir + ": " + l.Problem + "\nthe loss is accepted: start the node now\n" +
			"partitions with other replicas get their records back; the others may lack their last acknowledged records"
	case l.Problem != "":
		return l.Dir + ": " + l.Problem + "\nwould accept the loss"
	case l.Journal != "":
		return l.Dir + ": nothing was changed, because the next start can replay " + l.Journal
	}
	return l.Dir + ": nothing was changed, because it needs no journal from another disk"
}

func acceptJournalLossCommand(c *command.Connection) *cobra.Command {
	var dryRun bool
	cmd := &cobra.Command{
		Use: "accept-journal-loss DIR...", Short: "let a node start although the disk of its journal is lost", Args: cobra.MinimumNArgs(1),
		Long: "For a node that does not start because the journal in gregor.journal.dir is missing, outdated\n" +
			"or damaged. If the disk is merely not mounted, mount it instead. The node must be stopped.\n" +
			"Each DIR is one of its log.dirs.\n\n" +
			"The next start replays what is left of the journal. The replicas in DIR then count as incomplete\n" +
			"until they have caught up with other replicas. A partition without another replica can lose\n" +
			"the records that were acknowledged in about the last 10 seconds before the node stopped.",
		Example: "  gregor log accept-journal-loss /var/lib/gregor",
		RunE: func(_ *cobra.Command, dirs []string) error {
			// A mistake in one argument must not leave the others accepted without a report.
			losses, err := journalLosses(dirs, storage.InspectJournal)
			if err == nil && !dryRun {
				losses, err = journalLosses(dirs, storage.AcceptJournalLoss)
			}
			if err != nil {
				return err
			}

			var lines []string
			for _, l := range losses {
				lines = append(lines, l.String())
			}
			return c.PrintResult(losses, "%s", strings.Join(lines, "\n"))
		},
	}
	cmd.Flags().BoolVar(&dryRun, "dry-run", false, "only show which directories have lost their journal")
	return cmd
}

func journalLosses(dirs []string, find func(vfs.FS, string) (storage.BoundJournal, error)) ([]journalLoss, error) {
	var losses []journalLoss
	for _, dir := range dirs {
		j, err := find(vfs.OS(), takeover.Home(vfs.OS(), dir))
		if errors.Is(err, vfs.ErrLocked) {
			return nil, fmt.Errorf("a node runs on %s: stop it first", dir)
		}
		if err != nil {
			return nil, err
		}
		losses = append(losses, journalLoss{Dir: dir, Journal: j.Path, Problem: j.Problem, Accepted: j.LossAccepted && j.Problem != ""})
	}
	return losses, nil
}
