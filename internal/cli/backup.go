// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"gregor/internal/base/bytesize"
	"gregor/internal/base/plural"
	"gregor/internal/cli/command"
	"gregor/internal/diagnose"
	"gregor/internal/protocol/backupapi"
)

func newBackup(e *Env) *cobra.Command {
	c := &command.Connection{Env: e}
	cmd := c.AddFlags(command.Parent("backup", "list, take, verify and delete backup points"))
	cmd.AddCommand(backupList(c), backupNow(c), backupVerify(c), backupDelete(c))
	return cmd
}

const clusterFlagHelp = "id of the cluster that took the points, if it is another one"

const pointStoreFlagHelp = "the brokers' store to look in: restore, backup or tier (default: the first that has the cluster)"

func backupList(c *command.Connection) *cobra.Command {
	req := backupapi.Request{Op: backupapi.List}
	cmd := &cobra.Command{
		Use: "list", Aliases: []string{"ls"}, Short: "list the backup points", Args: cobra.NoArgs,
		Example: "  gregor backup list\n  gregor backup list --cluster 5L6g3nShT-eMCtK--X86sw",
		RunE: withBackups(c, func(ctx context.Context, s *backupSession, _ []string) error {
			resp, err := s.ask(ctx, req)
			if err != nil {
				return err
			}
			return printPoints(c, resp.Status, req.Cluster == "")
		}),
	}
	cmd.Flags().StringVar(&req.Cluster, "cluster", "", clusterFlagHelp)
	cmd.Flags().StringVar(&req.Store, "store", "", pointStoreFlagHelp)
	return cmd
}

func printPoints(c *command.Connection, s *backupapi.Status, own bool) error {
	var rows [][]any
	for _, p := range s.Points {
		taken := p.Time.Local().Format(time.DateTime)
		if p.Time.IsZero() {
			taken = "-"
		}
		rows = append(rows, []any{
			p.Number, taken, p.State, p.Topics, p.Partitions, bytesize.Text(p.Bytes), command.EscapeControls(p.Problem),
		})
	}
	err := c.PrintTable(s, []string{"point", "taken", "state", "topics", "partitions", "size", "problem"}, rows)
	switch {
	case c.JSON || !own:
	case !s.Enabled:
		fmt.Fprintln(c.Env.Err, "Backups are off. They need gregor.tier.url and gregor.backup.enable=true on all brokers.")
	case s.Failure != "":
		fmt.Fprintln(c.Env.Err, "The last point has failed:", command.EscapeControls(s.Failure))
	default:
		fmt.Fprintf(c.Env.Err, "These are the points of cluster %s.\n", s.Cluster)
	}
	if own && !c.JSON && len(s.Points) > 0 {
		fmt.Fprintln(c.Env.Err, upkeepText(s.Upkeep))
	}
	return err
}

func upkeepText(u backupapi.Upkeep) string {
	if u.Failure != "" {
		return "The points cannot be verified: " + command.EscapeControls(u.Failure)
	}

	text := "The broker that takes the backups has not yet read the stored objects to verify them."
	if !u.Read.IsZero() {
		text = "The broker last read all stored objects at " + u.Read.Local().Format(time.DateTime) + "."
	}
	if !u.Checked.IsZero() {
		text += fmt.Sprintf(" At %s the points needed %s in the store, of which %s were kept only for backups.",
			u.Checked.Local().Format(time.DateTime), bytesize.Text(u.StoredBytes), bytesize.Text(u.HeldBytes))
	}
	return text
}

func backupNow(c *command.Connection) *cobra.Command {
	return &cobra.Command{
		Use: "now", Short: "take a backup point and wait for it", Args: cobra.NoArgs,
		Long: "Take a backup point. It has everything that was acknowledged with acks=all before this command.\n" +
			"The exit status is 1 if the point is partial or damaged.",
		Example: "  gregor backup now",
		RunE: withBackups(c, func(ctx context.Context, s *backupSession, _ []string) error {
			p, err := s.takePoint(ctx)
			if err != nil {
				return err
			}
			if err := c.PrintResult(p, "took point %d: %s", p.Number, contentOf(p)); err != nil || p.State == backupapi.Complete {
				return err
			}
			return fmt.Errorf("the point is %s: %s. gregor doctor finds the cause", p.State, command.EscapeControls(p.Problem))
		}),
	}
}

func contentOf(p backupapi.Point) string {
	return fmt.Sprintf("%s, %s, %s",
		diagnose.Count(p.Topics, "topic"), diagnose.Count(p.Partitions, "partition"), bytesize.Text(p.Bytes))
}

func (s *backupSession) takePoint(ctx context.Context) (backupapi.Point, error) {
	p, err := s.client.Take(ctx, func(p backupapi.Progress) {
		s.progress("uploaded %s of %s", diagnose.Number(p.Done), diagnose.Count(p.Partitions, "partition"))
	})
	return p, s.explain(err)
}

func backupVerify(c *command.Connection) *cobra.Command {
	req := backupapi.Request{Op: backupapi.Verify}
	var quick bool
	cmd := &cobra.Command{
		Use: "verify [POINT]", Short: "read a backup point and check its checksums", Args: cobra.MaximumNArgs(1),
		Long:    "Read the objects of a point, by default the newest complete one. The exit status is 1 if one is\nmissing or damaged.",
		Example: "  gregor backup verify\n  gregor backup verify 41 --quick",
		RunE: withBackups(c, func(ctx context.Context, s *backupSession, args []string) error {
			numbers, err := pointNumbers(args)
			if err != nil {
				return err
			}
			if len(numbers) > 0 {
				req.Point = numbers[0]
			}
			req.Read = req.Read && !quick
			all, err := s.verify(ctx, req)
			if err != nil {
				return err
			}
			return printVerified(c, all, req.Read)
		}),
	}
	cmd.Flags().StringVar(&req.Cluster, "cluster", "", clusterFlagHelp)
	cmd.Flags().StringVar(&req.Store, "store", "", pointStoreFlagHelp)
	cmd.Flags().BoolVar(&req.Read, "read", true, "read every batch and check its checksum")
	cmd.Flags().BoolVar(&quick, "quick", false, "only check that the objects exist, which misses damaged records")
	return cmd
}

func pointNumbers(args []string) (numbers []int64, err error) {
	for _, arg := range args {
		n, err := strconv.ParseInt(arg, 10, 64)
		if err != nil || n < 1 {
			return nil, command.Usagef("%q is not the number of a point (see gregor backup list)", arg)
		}
		numbers = append(numbers, n)
	}
	return numbers, nil
}

func (s *backupSession) verify(ctx context.Context, req backupapi.Request) (*backupapi.Verified, error) {
	all := &backupapi.Verified{Problems: []string{}}
	for {
		resp, err := s.ask(ctx, req)
		if err != nil {
			return nil, err
		}
		part := resp.Verified
		all.Point, all.Next = part.Point, part.Next
		all.Objects += part.Objects
		all.Bytes += part.Bytes
		all.Problems = append(all.Problems, part.Problems...)
		if part.Next.Partition >= int(part.Point.Partitions) {
			return all, nil
		}
		req.Point, req.From = part.Point.Number, part.Next
		s.progress("verified %s of %s", bytesize.Text(all.Bytes), bytesize.Text(part.Point.Bytes))
	}
}

func printVerified(c *command.Connection, v *backupapi.Verified, read bool) error {
	text := fmt.Sprintf("point %d is intact: %s, %s", v.Point.Number, diagnose.Count(v.Objects, "object"), bytesize.Text(v.Bytes))
	if !read {
		text = fmt.Sprintf("point %d has its %s, whose records were not read", v.Point.Number, diagnose.Count(v.Objects, "object"))
	}
	if !read && len(v.Problems) == 0 && v.Point.State == backupapi.Damaged {
		v.Problems = []string{v.Point.Problem}
	}
	if len(v.Problems) == 0 {
		return c.PrintResult(v, "%s", text)
	}
	text = command.EscapeControls(v.Problems[0])
	for _, problem := range v.Problems[1:] {
		text += "\n" + command.EscapeControls(problem)
	}
	if err := c.PrintResult(v, "%s", text); err != nil {
		return err
	}
	return fmt.Errorf("point %d has %s. The cluster that took it repairs those whose records it still has, and gregor backup list "+
		"shows the result. Put the others back from a copy of the store",
		v.Point.Number, plural.Count(len(v.Problems), "missing or damaged object"))
}

func backupDelete(c *command.Connection) *cobra.Command {
	var all, yes, dryRun bool
	cmd := &cobra.Command{
		Use: "delete [POINT...]", Aliases: []string{"rm"}, Short: "delete backup points",
		Long: "Delete points of this cluster. The records that only they need are deleted from the store\n" +
			"in the background.",
		Example: "  gregor backup delete 40 41\n  gregor backup delete --all --dry-run",
		RunE: withBackups(c, func(ctx context.Context, s *backupSession, args []string) error {
			numbers, err := pointNumbers(args)
			if err != nil {
				return err
			}
			if all == (len(numbers) > 0) {
				return command.Usagef("name points, or use --all")
			}

			resp, err := s.ask(ctx, backupapi.Request{Op: backupapi.List})
			if err != nil {
				return err
			}
			numbers, leavesNone, err := pointsToDelete(resp.Status.Points, numbers)
			if err != nil {
				return err
			}

			result := map[string]any{"points": numbers, "deleted": !dryRun}
			if dryRun {
				return c.PrintResult(result, "would delete %s", diagnose.Count(len(numbers), "point"))
			}
			if leavesNone && !yes {
				if err := s.confirm("No complete point would be left.", "Use --yes to delete them"); err != nil {
					return err
				}
			}

			// The point that was to stay may expire before the request arrives.
			hasComplete := slices.ContainsFunc(resp.Status.Points, func(p backupapi.Point) bool { return p.State == backupapi.Complete })
			req := backupapi.Request{Op: backupapi.Delete, Points: numbers, KeepComplete: hasComplete && !leavesNone && !yes}
			if _, err := s.ask(ctx, req); err != nil {
				return err
			}
			return c.PrintResult(result, "deleted %s", diagnose.Count(len(numbers), "point"))
		}),
	}

	cmd.Flags().BoolVar(&all, "all", false, "delete all points")
	cmd.Flags().BoolVarP(&yes, "yes", "y", false, "do not ask before the last complete point is deleted")
	cmd.Flags().BoolVar(&dryRun, "dry-run", false, "only show how many points would be deleted")
	return cmd
}

// pointsToDelete returns the named points, or all if none is named, and whether the last complete one is among them.
func pointsToDelete(points []backupapi.Point, named []int64) (numbers []int64, leavesNone bool, err error) {
	missing := map[int64]bool{}
	for _, n := range named {
		missing[n] = true
	}
	numbers = []int64{}
	left := 0
	for _, p := range points {
		deleted := len(named) == 0 || missing[p.Number]
		delete(missing, p.Number)
		if deleted {
			numbers = append(numbers, p.Number)
		}
		if p.State == backupapi.Complete && !deleted {
			left++
		}
	}
	for _, n := range named {
		if missing[n] {
			return nil, false, fmt.Errorf("there is no point %d (see gregor backup list)", n)
		}
	}
	// Without a complete point, the damaged ones are the best that the operator has.
	isBest := func(p backupapi.Point) bool {
		return p.State != backupapi.Partial && slices.Contains(numbers, p.Number)
	}
	return numbers, left == 0 && slices.ContainsFunc(points, isBest), nil
}
