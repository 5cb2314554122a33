// SPDX-License-Identifier: Apache-2.0

package group

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/cli/command"
	"gregor/internal/client"
	"gregor/internal/client/admin"
	"gregor/internal/client/usage"
)

func groupDelete(c *command.Connection) *cobra.Command {
	var force, dryRun bool
	cmd := &cobra.Command{
		Use: "delete GROUP...", Aliases: []string{"rm"}, Short: "delete groups that have no members",
		Args: cobra.MinimumNArgs(1), ValidArgsFunction: c.CompleteGroups,
		Example: "  gregor group delete old-billing\n  gregor group delete old-billing --force",
		RunE: func(cmd *cobra.Command, args []string) error {
			return c.WithRequests(cmd.Context(), func(ctx context.Context, cl *kgo.Client) error {
				if dryRun {
					return listDeletions(ctx, c, cl, admin.SortedSet(args), force)
				}
				if force {
					if err := emptyGroups(ctx, c, cl, args); err != nil {
						return err
					}
				}
				results, err := kadm.NewClient(cl).DeleteGroups(ctx, args...)
				deleted := slices.DeleteFunc(admin.SortedSet(args), func(id string) bool {
					r, isAnswered := results[id]
					return !isAnswered || r.Err != nil
				})
				warnOfDeletion(ctx, c, cl, deleted)
				return reportDeletions(c, results, err, force)
			})
		},
	}
	cmd.Flags().BoolVar(&force, "force", false, forceHelp)
	cmd.Flags().BoolVar(&dryRun, "dry-run", false, "only list the groups that would be deleted")
	return cmd
}

// listDeletions is the dry run. Like the deletion, it fails for a group that is missing or has members.
func listDeletions(ctx context.Context, c *command.Connection, cl *kgo.Client, ids []string, force bool) error {
	groups, err := admin.DescribeGroups(ctx, cl, ids)
	if err != nil {
		return err
	}

	var failures, deletable []string
	for _, id := range ids {
		switch i := slices.IndexFunc(groups, func(g *admin.Group) bool { return g.ID == id }); {
		case i < 0:
			failures = append(failures, fmt.Sprintf("there is no group %s (see gregor group list)", id))
		case groups[i].Err != nil:
			failures = append(failures, id+": "+client.ErrorText(groups[i].Err))
		case len(groups[i].Members) > 0 && !force:
			failures = append(failures, id+" has members. Stop its consumers, or add --force to remove stuck members.")
		default:
			deletable = append(deletable, id)
			for _, m := range groups[i].Members {
				fmt.Fprintln(c.Env.Err, "would remove the member", memberText(m))
			}
			if err := c.PrintResult(map[string]any{"group": id, "deleted": false, "dry_run": true}, "would delete %s", id); err != nil {
				return err
			}
		}
	}
	warnOfDeletion(ctx, c, cl, deletable)
	if len(failures) > 0 {
		return errors.New(strings.Join(failures, "\n"))
	}
	return nil
}

func warnOfDeletion(ctx context.Context, c *command.Connection, cl *kgo.Client, groups []string) {
	for _, warning := range usage.HarmOfDeletingGroups(ctx, cl.Request, groups...) {
		fmt.Fprintln(c.Env.Err, "warning:", command.EscapeControls(warning))
	}
}

func emptyGroups(ctx context.Context, c *command.Connection, cl *kgo.Client, ids []string) error {
	groups, err := admin.DescribeGroups(ctx, cl, admin.SortedSet(ids))
	if err != nil {
		return err
	}
	for _, g := range groups {
		if err := removeMembers(ctx, c, cl, g, g.Members); err != nil {
			return err
		}
	}
	return nil
}

// reportDeletions names every deleted group, also after a failure, because each coordinator decides on each group by itself.
// unanswered is the error of the coordinators that have not responded.
func reportDeletions(c *command.Connection, results kadm.DeleteGroupResponses, unanswered error, forced bool) error {
	var failures []string
	for _, r := range results.Sorted() {
		switch {
		case r.Err == nil:
			if err := c.PrintResult(map[string]any{"group": r.Group, "deleted": true}, "deleted %s", r.Group); err != nil {
				return err
			}
		case !errors.Is(r.Err, kerr.NonEmptyGroup):
			failures = append(failures, fmt.Sprintf("%s: %s", r.Group, client.ErrorText(r.Err)))
		case forced:
			failures = append(failures, r.Group+": a consumer has joined the group again; stop it first")
		default:
			failures = append(failures, fmt.Sprintf("%s: %s Stop its consumers, or add --force to remove stuck members.",
				r.Group, client.ErrorText(r.Err)))
		}
	}

	if len(failures) == 0 {
		return unanswered
	}
	if unanswered != nil {
		failures = append(failures, client.ErrorText(unanswered))
	}
	return errors.New(strings.Join(failures, "\n"))
}
