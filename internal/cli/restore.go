// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"context"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/base/wait"
	"gregor/internal/cli/command"
	"gregor/internal/client/backups"
	"gregor/internal/config"
	"gregor/internal/diagnose"
	"gregor/internal/protocol/backupapi"
)

type restoreFlags struct {
	req                       backupapi.Request
	configs                   []string
	dryRun, yes, wait, cancel bool
}

func newRestore(e *Env) *cobra.Command {
	c := &command.Connection{Env: e}
	var f restoreFlags
	cmd := c.AddFlags(&cobra.Command{
		Use: "restore", Short: "restore a topic or a whole cluster from a backup point", Args: cobra.NoArgs,
		Long: "Create a topic, or fill a new cluster, from a backup point: by default the newest complete one.\n" +
			"Clients cannot use the topics until all is in place, and must be restarted then.\n\n" +
			"The brokers do the work, so a restore goes on if this command or a broker is stopped.",
		Example: "  gregor restore --topic orders --as orders-restored\n  gregor restore --topic orders --point 41 --groups\n" +
			"  gregor restore --all --cluster 5L6g3nShT-eMCtK--X86sw --dry-run\n  gregor restore --wait",
		PreRunE: func(cmd *cobra.Command, _ []string) error { return f.check(cmd) },
		RunE:    withBackups(c, f.run),
	})
	flags, s := cmd.Flags(), &f.req.Selection
	flags.StringVar(&s.Topic, "topic", "", "restore this topic")
	flags.StringVar(&s.As, "as", "", "give the topic another name")
	flags.BoolVar(&s.Groups, "groups", false, "also restore the offsets that groups had in the topic")
	flags.BoolVar(&s.All, "all", false, "restore all topics, with groups, ACLs, users and quotas")
	flags.StringSliceVar(&s.Except, "except", nil, "topics that --all leaves out")
	flags.BoolVar(&s.Connect, "connect", false, "with --all, also restore Connect's topics, so that its connectors start")
	flags.StringVar(&f.req.Cluster, "cluster", "", clusterFlagHelp)
	flags.Int64Var(&f.req.Point, "point", 0, "number of the point (see gregor backup list)")
	flags.IntVarP(&s.Replicas, "replicas", "r", 0, "replicas of each partition; by default as in the point, but at most one for each broker")
	flags.StringArrayVarP(&f.configs, "config", "c", nil, "name=value to set on the restored topics; may be repeated")
	flags.BoolVar(&f.dryRun, "dry-run", false, "only show what would be restored")
	flags.BoolVarP(&f.yes, "yes", "y", false, "do not ask about a partial point, or about records that retention would delete")
	flags.BoolVar(&f.wait, "wait", false, "follow the restore that is running")
	flags.BoolVar(&f.cancel, "cancel", false, "end the restore that is running, and delete its topics")
	_ = cmd.RegisterFlagCompletionFunc("config", command.CompleteAssignments(config.Topics)) // fails only for an unknown flag
	return cmd
}

func (f *restoreFlags) check(cmd *cobra.Command) error {
	starting := []string{"topic", "as", "groups", "all", "except", "connect", "cluster", "point", "replicas", "config", "dry-run"}
	err := command.CheckExclusions(cmd, [][]string{
		{"all", "topic", "as", "groups"}, {"topic", "except", "connect"},
		append([]string{"wait", "cancel"}, starting...), append([]string{"cancel"}, starting...),
	})
	if err != nil {
		return err
	}
	if err := command.CheckNotEmpty(cmd, "topic", "as", "cluster"); err != nil {
		return err
	}
	s := &f.req.Selection
	switch {
	case s.Topic == "" && !s.All && !f.wait && !f.cancel:
		return command.Usagef("name a topic with --topic, or use --all")
	case cmd.Flags().Changed("point") && f.req.Point < 1:
		return command.Usagef("--point %d is not the number of a point (see gregor backup list)", f.req.Point)
	case cmd.Flags().Changed("replicas") && s.Replicas < 1:
		return command.Usagef("--replicas must be at least 1")
	}
	s.Configs = map[string]string{}
	for _, setting := range f.configs {
		name, value, ok := strings.Cut(setting, "=")
		if !ok || name == "" {
			return command.Usagef("--config %q is not name=value", setting)
		}
		s.Configs[name] = value
	}
	return nil
}

func (f *restoreFlags) run(ctx context.Context, s *backupSession, _ []string) error {
	if f.wait || f.cancel {
		return f.runOnLatest(ctx, s)
	}
	req := f.req
	req.Op = backupapi.Preview
	resp, err := s.ask(ctx, req)
	if err != nil {
		return err
	}
	plan := resp.Plan
	if f.dryRun {
		return printRestorePlan(s.Connection, plan)
	}
	if warning, instead := restoreWarning(plan); warning != "" && !f.yes {
		if err := s.confirm(warning, instead); err != nil {
			return err
		}
	}
	req.Op, req.Point = backupapi.Restore, plan.Point.Number
	req.ID = rand.Int64()
	if _, err := s.ask(ctx, req); err != nil {
		return err
	}
	printRestoreNotes(s.Connection, plan)
	if err := s.follow(ctx, req.ID); err != nil {
		return err
	}
	return s.PrintResult(plan, "restored %s", planText(plan))
}

func (f *restoreFlags) runOnLatest(ctx context.Context, s *backupSession) error {
	r, err := s.latestRestore(ctx)
	switch {
	case err != nil:
		return err
	case r == nil || f.cancel && r.State != backupapi.Running:
		return errors.New("no restore is running")
	case f.cancel:
		if _, err := s.ask(ctx, backupapi.Request{Op: backupapi.Cancel, ID: r.ID}); err != nil {
			return err
		}
		return s.PrintResult(map[string]any{"point": r.Point, "state": backupapi.Cancelled}, "cancelled the restore, and deleted its topics")
	}
	if err := s.follow(ctx, r.ID); err != nil {
		return err
	}
	return s.PrintResult(map[string]any{"point": r.Point, "state": backupapi.Done}, "restored point %d of cluster %s", r.Point, r.Cluster)
}

func planText(p *backupapi.Plan) string {
	parts := []string{diagnose.Count(len(p.Topics), "topic")}
	if len(p.Topics) == 1 {
		parts[0] = "topic " + p.Topics[0].As
	}
	for _, x := range []struct {
		n    int
		noun string
	}{{p.Groups, "group"}, {p.ACLs, "ACL"}, {p.Users, "user"}, {p.Quotas, "quota"}} {
		if x.n > 0 {
			parts = append(parts, diagnose.Count(x.n, x.noun))
		}
	}
	return fmt.Sprintf("%s from point %d of %s", strings.Join(parts, ", "), p.Point.Number, p.Point.Time.Local().Format(time.DateTime))
}

func printRestorePlan(c *command.Connection, p *backupapi.Plan) error {
	var rows [][]any
	for _, t := range p.Topics {
		rows = append(rows, []any{t.Name, t.As, t.Partitions, t.Replicas, t.Offsets, command.SizeText(t.Bytes)})
	}
	if err := c.PrintTable(p, []string{"topic", "as", "partitions", "replicas", "offsets", "size"}, rows); err != nil || c.JSON {
		return err
	}
	printRestoreNotes(c, p)
	if warning, _ := restoreWarning(p); warning != "" {
		fmt.Fprintln(c.Env.Err, "warning:", warning)
	}
	return c.PrintResult(p, "would restore %s", planText(p))
}

func printRestoreNotes(c *command.Connection, p *backupapi.Plan) {
	for _, t := range p.Skipped {
		fmt.Fprintf(c.Env.Err, "%s is left out: %s.\n", t.Name, t.Reason)
	}
	if note := reducedReplicas(p); note != "" {
		fmt.Fprintln(c.Env.Err, note)
	}
	for _, user := range p.KeptUsers {
		fmt.Fprintf(c.Env.Err, "User %s keeps the password that it has in this cluster.\n", command.EscapeControls(user))
	}
}

// reducedReplicas names the topics that get fewer replicas than they had, or returns "".
func reducedReplicas(p *backupapi.Plan) string {
	var topics []string
	brokers := 0
	for _, t := range p.Topics {
		if t.ReducedFrom > 0 {
			topics = append(topics, fmt.Sprintf("%s (had %d)", t.As, t.ReducedFrom))
			brokers = t.Replicas
		}
	}
	if len(topics) == 0 {
		return ""
	}
	return fmt.Sprintf("The replication factor is lowered to %d, the number of brokers in service, for %s.", brokers, diagnose.List(topics))
}

// restoreWarning returns what the operator has to confirm, and how to avoid the question.
func restoreWarning(p *backupapi.Plan) (warning, instead string) {
	var sentences, expiring []string
	instead = "Use --yes to restore it anyway"
	if p.Point.State != backupapi.Complete {
		sentences = append(sentences, fmt.Sprintf("Point %d is partial, so records or parts of transactions may be missing (%s).",
			p.Point.Number, command.EscapeControls(p.Point.Problem)))
	}
	for _, t := range p.Topics {
		if t.Expires {
			expiring = append(expiring, t.As)
		}
	}
	if len(expiring) > 0 {
		sentences = append(sentences, fmt.Sprintf("Retention would delete restored records of %s at once.", diagnose.List(expiring)))
		instead = "Keep them with --config retention.ms=-1, or use --yes"
	}
	return strings.Join(sentences, " "), instead
}

func (s *backupSession) latestRestore(ctx context.Context) (*backupapi.RestoreStatus, error) {
	resp, err := s.ask(ctx, backupapi.Request{Op: backupapi.List, After: math.MaxInt64})
	if err != nil {
		return nil, err
	}
	return resp.Status.Restore, nil
}

// stuckFor is how long a restore must be stuck before the command gives up. The brokers try again every second, so
// they have noticed by then if an object was put back.
const stuckFor = 2500 * time.Millisecond

// follow waits until a restore is done.
func (s *backupSession) follow(ctx context.Context, id int64) error {
	lastMoving := time.Now()
	for polls := 1; ; polls++ {
		r, err := s.latestRestore(ctx)
		switch {
		case errors.Is(err, kerr.ClusterAuthorizationFailed):
			return fmt.Errorf("%w. The last step of a restore puts its ACLs in force, so it is probably done. "+
				"Check that with gregor restore --wait as a user who has the right", err)
		case err != nil:
			return fmt.Errorf("%w. The restore goes on; follow it with gregor restore --wait", err)
		case r == nil || r.ID != id:
			return errors.New("the restore has ended and another one has begun; gregor topic list shows whether it was cancelled")
		case r.State == backupapi.Done:
			return nil
		case r.State == backupapi.Cancelled:
			return errors.New("the restore was cancelled")
		case !r.Stuck:
			lastMoving = time.Now()
			s.progress("%s", restoreProgress(r))
		case time.Since(lastMoving) > stuckFor:
			return fmt.Errorf("the restore cannot go on: %s. Put the object back and run gregor restore --wait, "+
				"or run gregor restore --cancel and choose another point", command.WithoutControlCodes(r.Obstacle))
		}
		if wait.Sleep(ctx, backups.PollBackoff.Delay(polls)) != nil {
			return errors.New("the restore goes on; follow it with gregor restore --wait, or end it with gregor restore --cancel")
		}
	}
}

func restoreProgress(r *backupapi.RestoreStatus) string {
	p := r.Progress
	line := fmt.Sprintf("restored %s of %s offsets; %s of %s are complete",
		diagnose.Number(p.Copied), diagnose.Number(p.Offsets), diagnose.Number(p.Done), diagnose.Count(p.Partitions, "partition"))
	if r.Obstacle != "" {
		line += "; waiting: " + command.EscapeControls(r.Obstacle)
	}
	return line
}
