// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"context"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/base/bytesize"
	"gregor/internal/base/wait"
	"gregor/internal/cli/command"
	"gregor/internal/client/backups"
	"gregor/internal/config"
	"gregor/internal/diagnose"
	"gregor/internal/protocol/backupapi"
)

const storeFlagHelp = "read the store of gregor.NAME.url: restore, backup or tier; by default the first with the cluster"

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
			"  gregor restore --all --cluster 5L6g3nShT-eMCtK--X86sw --dry-run\n  gregor restore --wait\n" +
			"  gregor restore --topic clicks --cluster 5L6g3nShT-eMCtK--X86sw --without-point",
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
	flags.StringVar(&f.req.Store, "store", "", storeFlagHelp)
	flags.BoolVar(&s.SkipDamaged, "skip-damaged", false, "restore all undamaged records, and name the missing offsets; the exit status is then 1")
	flags.BoolVar(&s.WithoutPoint, "without-point", false, "recover all that topics have uploaded; --topic may be a topic's id")
	flags.IntVarP(&s.Replicas, "replicas", "r", 0, "replicas of each partition; by default as in the point, but at most one for each broker")
	flags.StringArrayVarP(&f.configs, "config", "c", nil, "name=value to set on the restored topics; may be repeated")
	flags.BoolVar(&f.dryRun, "dry-run", false, "only show what would be restored or cancelled")
	flags.BoolVarP(&f.yes, "yes", "y", false, "do not ask about a partial point, or about records that retention would delete")
	flags.BoolVar(&f.wait, "wait", false, "follow the restore that is running")
	flags.BoolVar(&f.cancel, "cancel", false, "end the restore that is running, and delete its topics")
	_ = cmd.RegisterFlagCompletionFunc("config", command.CompleteAssignments(config.Topics)) // fails only for an unknown flag
	return cmd
}

func (f *restoreFlags) check(cmd *cobra.Command) error {
	starting := []string{
		"topic", "as", "groups", "all", "except", "connect", "cluster", "point", "replicas", "config", "store", "without-point",
	}
	err := command.CheckExclusions(cmd, [][]string{
		{"all", "topic", "as", "groups"}, {"topic", "except", "connect"}, {"without-point", "point", "groups"},
		append([]string{"wait", "cancel", "dry-run"}, starting...), append([]string{"cancel", "skip-damaged"}, starting...),
	})
	if err != nil {
		return err
	}
	if err := command.CheckNotEmpty(cmd, "topic", "as", "cluster", "store"); err != nil {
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

	printRestoreNotes(s.Connection, plan)
	if warning, instead := restoreWarning(plan); warning != "" && !f.yes {
		if err := s.confirm(warning, instead); err != nil {
			return err
		}
	}

	req.Op, req.Point = backupapi.Restore, plan.Point.Number
	req.Store = plan.Store
	req.ID = rand.Int64()
	if _, err := s.ask(ctx, req); err != nil {
		return err
	}
	if plan.Missing, err = s.follow(ctx, req.ID); err != nil {
		return err
	}

	if err := s.PrintResult(plan, "restored %s%s", planText(plan), missingText(plan.Missing)); err != nil {
		return err
	}
	s.NoteBarrier()
	return incomplete(plan.Missing)
}

func (f *restoreFlags) runOnLatest(ctx context.Context, s *backupSession) error {
	r, err := s.latestRestore(ctx, 0)
	switch {
	case err != nil:
		return err
	case r == nil || (f.cancel && r.State != backupapi.Running):
		return errors.New("no restore is running")
	case f.cancel && f.dryRun:
		result := map[string]any{"point": r.Point, "state": r.State, "dry_run": true}
		return s.PrintResult(result, "would cancel the restore that began at %s, and delete its topics", r.Began.Local().Format(time.DateTime))
	case f.cancel:
		if _, err := s.ask(ctx, backupapi.Request{Op: backupapi.Cancel, ID: r.ID}); err != nil {
			return err
		}
		return s.PrintResult(map[string]any{"point": r.Point, "state": backupapi.Cancelled}, "cancelled the restore, and deleted its topics")
	case f.req.Selection.SkipDamaged && r.State == backupapi.Running:
		if _, err := s.ask(ctx, backupapi.Request{Op: backupapi.SkipDamaged, ID: r.ID}); err != nil {
			return err
		}
	}

	missing, err := s.follow(ctx, r.ID)
	if err != nil {
		return err
	}
	result := struct {
		Point   int64               `json:"point"`
		State   string              `json:"state"`
		Missing []backupapi.Missing `json:"missing,omitempty"`
	}{r.Point, backupapi.Done, missing}
	what := fmt.Sprintf("point %d", r.Point)
	if r.Point == 0 {
		what = "the objects"
	}
	if err := s.PrintResult(result, "restored %s of cluster %s%s", what, r.Cluster, missingText(missing)); err != nil {
		return err
	}
	s.NoteBarrier()
	return incomplete(missing)
}

var missingCauses = map[string]string{
	backupapi.MissingDamaged:     "are missing: their object is lost or damaged",
	backupapi.MissingTransaction: "are missing: the outcome of their transaction is lost",
	backupapi.MissingUnverified:  "are unverified: they were found without their manifest",
}

// missingText continues the line of a restore's result.
func missingText(missing []backupapi.Missing) string {
	if len(missing) == 0 {
		return ""
	}

	lines := []string{", but:"}
	for _, m := range missing {
		lines = append(lines, fmt.Sprintf("%s-%d: offsets %d to %d %s", m.Topic, m.Partition, m.First, m.Last, missingCauses[m.Cause]))
	}
	return strings.Join(lines, "\n")
}

// incomplete returns the error for a restore with gaps, so that no script takes it for a whole one.
func incomplete(missing []backupapi.Missing) error {
	switch {
	case len(missing) == 0:
		return nil
	case !slices.ContainsFunc(missing, func(m backupapi.Missing) bool { return m.Cause != backupapi.MissingUnverified }):
		return errors.New("the topics are open, but may differ from the point if they were compacted or had an unclean election")
	}
	return errors.New("the topics are open, but incomplete. Transactions may lack records, and keys of compacted topics may have older values")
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
	if p.Point.Number == 0 {
		return fmt.Sprintf("%s from the objects of cluster %s", strings.Join(parts, ", "), p.Point.Cluster)
	}
	return fmt.Sprintf("%s from point %d of %s", strings.Join(parts, ", "), p.Point.Number, p.Point.Time.Local().Format(time.DateTime))
}

func printRestorePlan(c *command.Connection, p *backupapi.Plan) error {
	var rows [][]any
	for _, t := range p.Topics {
		rows = append(rows, []any{t.Name, t.As, t.Partitions, t.Replicas, t.Offsets, bytesize.Text(t.Bytes)})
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
	if p.Point.State == backupapi.Damaged {
		// This is no question, because the damage may be in another topic, and the restore stops if it meets any.
		fmt.Fprintf(c.Env.Err, "Point %d is damaged, so it may need --skip-damaged (%s).\n",
			p.Point.Number, command.EscapeControls(p.Point.Problem))
	}
	for _, note := range p.Notes {
		fmt.Fprintln(c.Env.Err, command.EscapeControls(note))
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
	switch {
	case p.Point.Number == 0:
		sentences = append(sentences, "Without a point, records that were not uploaded are missing, transactions at the ends may be "+
			"cut or aborted, and deleted records may come back. Groups and ACLs are not restored.")
	case p.Point.State != backupapi.Complete && p.Point.State != backupapi.Damaged:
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

// latestRestore includes the missing offsets if the restore has the id, and is done.
func (s *backupSession) latestRestore(ctx context.Context, id int64) (*backupapi.RestoreStatus, error) {
	resp, err := s.ask(ctx, backupapi.Request{Op: backupapi.List, After: math.MaxInt64, ID: id})
	if err != nil {
		return nil, err
	}
	return resp.Status.Restore, nil
}

// stuckFor is how long a restore must be stuck before the command gives up. The brokers try again every second, so
// they have noticed by then if an object was put back.
const stuckFor = 2500 * time.Millisecond

// staleFor is how long the command allows for a broker whose metadata lack the restore, as after its restart.
const staleFor = 30 * time.Second

// follow waits until a restore is done, and returns what it lacks.
func (s *backupSession) follow(ctx context.Context, id int64) ([]backupapi.Missing, error) {
	// Only the pauses between answers count towards these, so that an outage does not use them up.
	var stuck, stale time.Duration
	for polls := 1; ; polls++ {
		pause := backups.PollBackoff.Delay(polls)
		r, err := s.latestRestore(ctx, id)
		switch {
		case errors.Is(err, kerr.ClusterAuthorizationFailed):
			return nil, fmt.Errorf("%w. The last step of a restore puts its ACLs in force, so it is probably done. "+
				"Check that with gregor restore --wait as a user who has the permission", err)
		case err != nil:
			return nil, fmt.Errorf("%w. The restore goes on; follow it with gregor restore --wait", err)
		case r == nil || r.ID != id:
			stale += pause
		case r.State == backupapi.Done:
			return r.Missing, nil
		case r.State == backupapi.Cancelled:
			return nil, errors.New("the restore was cancelled")
		case !r.Stuck:
			stuck, stale = 0, 0
			s.progress("%s", restoreProgress(r))
		case stuck > stuckFor:
			return nil, fmt.Errorf("the restore cannot go on: %s. Repair that and run gregor restore --wait, add --skip-damaged to go on "+
				"without damaged records, or run gregor restore --cancel", command.WithoutControlCodes(r.Obstacle))
		default:
			stuck += pause
		}

		if stale > staleFor {
			return nil, errors.New("the restore has ended and another one has begun; gregor topic list shows whether it was cancelled")
		}
		if wait.Sleep(ctx, pause) != nil {
			return nil, errors.New("the restore goes on; follow it with gregor restore --wait, or end it with gregor restore --cancel")
		}
	}
}

func restoreProgress(r *backupapi.RestoreStatus) string {
	p := r.Progress
	line := fmt.Sprintf("restored %s of %s offsets; %s of %s are complete",
		diagnose.Number(p.Copied), diagnose.Number(p.Offsets), diagnose.Number(p.Done), diagnose.Count(p.Partitions, "partition"))
	if p.Partitions == 0 { // A new driver has not read the point yet.
		line = "the progress of the restore is not known yet"
	}
	if r.Obstacle != "" {
		line += "; waiting: " + command.EscapeControls(r.Obstacle)
	}
	return line
}
