// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"context"

	"github.com/spf13/cobra"

	"gregor/internal/cli/command"
	"gregor/internal/diagnose"
	"gregor/internal/protocol/backupapi"
)

// addLostStoreFlag adds --lost to gregor tier adopt. It is a request about backups, because it gives up points.
func addLostStoreFlag(c *command.Connection, adopt *cobra.Command, store, dryRun *bool) {
	lost := adopt.Flags().Bool("lost", false, "with --store: give up the former store with its backup points, and upload all topics anew")
	replace := withBackups(c, func(ctx context.Context, s *backupSession, _ []string) error { return s.replaceStore(ctx, *dryRun) })
	usual := adopt.RunE
	adopt.RunE = func(cmd *cobra.Command, args []string) error {
		switch {
		case !*lost:
			return usual(cmd, args)
		case !*store:
			return command.Usagef("--lost needs --store")
		}
		return replace(cmd, args)
	}
}

func (s *backupSession) replaceStore(ctx context.Context, dryRun bool) error {
	op, verb := backupapi.ReplaceStore, "is"
	if dryRun {
		op, verb = backupapi.PreviewReplacement, "would be"
	}

	resp, err := s.ask(ctx, backupapi.Request{Op: op})
	if err != nil {
		return err
	}
	r := resp.Replaced
	return s.PrintResult(r, "the cluster's store %s %s, with %s given up and %d kept",
		verb, command.EscapeControls(r.Store), diagnose.Count(r.LostPoints, "backup point"), r.KeptPoints)
}
