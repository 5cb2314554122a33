// SPDX-License-Identifier: Apache-2.0

// Package apply has the commands gregor apply and gregor export. Package manifest owns their file, and package plan decides.
//
// A run reads the files, reads the cluster, makes a plan, has the brokers validate it, prints it, carries it out, and reads
// the cluster again. It keeps no state of its own, so the next run completes one that was interrupted.
package apply

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/base/wait"
	"gregor/internal/cli/apply/manifest"
	"gregor/internal/cli/apply/plan"
	"gregor/internal/cli/command"
)

// applier is one run of gregor apply.
type applier struct {
	cluster
	paths                   []string
	dryRun, check           bool
	reversibleOnly          bool
	prune                   pruning
	patience                time.Duration
	loginBrokers, loginFile string

	file      manifest.File
	passwords map[string]string // by principal
	// target is the file with what the latest plan prunes, and kept is what that plan spares.
	target manifest.File
	kept   []plan.Kept
	// connectorsUnknown is the reason why the latest plan may not know all topics of connectors, or "".
	connectorsUnknown string
}

// Command returns gregor apply.
func Command(e *command.Env) *cobra.Command {
	a := &applier{}
	a.Env = e
	cmd := a.AddFlags(&cobra.Command{
		Use: "apply -f FILE|DIRECTORY", Short: "make topics, users, ACLs, roles, quotas and group settings match a YAML file", Args: cobra.NoArgs,
		Long: "Check a file, print what differs in the cluster, and change it. gregor export writes such a file.\n\n" +
			"What the file does not name stays; to delete it, declare it with absent: true. The settings of a\n" +
			"declared topic or group, the ACLs and roles of a declared user and the limits of a quota are complete lists.\n" +
			"--prune also deletes what has a --prefix and is not named, in the sections that the files have.\n\n" +
			"  topics:\n    - {name: orders, partitions: 12, replicas: 3, config: {retention.ms: 7d}}\n" +
			"  roles:\n    - {name: billing, acls: [{topic: orders, allow: [read]}]}\n" +
			"  users:\n    - {name: alice, passwordFile: alice.txt, roles: [billing]}\n" +
			"  quotas:\n    - {user: alice, limits: {consumer_byte_rate: 10MiB}}\n" +
			"  groups:\n    - {name: workers, config: {gregor.share.order: key}}",
		Example: "  gregor apply -f cluster.yaml --dry-run\n  gregor apply -f cluster.yaml\n  gregor apply -f cluster.yaml --check\n" +
			"  gregor apply -f shop/ --prune --prefix shop.",
		RunE: func(cmd *cobra.Command, _ []string) error {
			if a.check && cmd.Flags().Changed("execute") && !a.dryRun {
				return command.Usagef("--check and --execute cannot be used together")
			}
			if err := a.prune.checkFlags(); err != nil {
				return err
			}
			return a.exitError(cmd.Context(), a.run(cmd.Context()))
		},
	})

	f := cmd.Flags()
	f.StringArrayVarP(&a.paths, "file", "f", nil, "YAML or JSON file, a directory of them, or - for standard input; may be repeated")
	f.BoolVar(&a.dryRun, "dry-run", false, "print the plan and have the brokers validate it, but change nothing")
	f.BoolVar(&a.check, "check", false, "print the plan, change nothing, and exit with 1 if anything differs")
	f.BoolVar(&a.reversibleOnly, "reversible-only", false, "change nothing if the plan has a change that a second run cannot undo")
	f.BoolVar(&a.prune.enabled, "prune", false, "delete what has a --prefix and is not in the files")
	f.StringArrayVar(&a.prune.prefixes, "prefix", nil, "beginning of the names that --prune may delete; may be repeated")
	f.BoolVarP(&a.prune.confirmed, "yes", "y", false, "do not ask before --prune deletes")
	f.DurationVar(&a.patience, "wait", 0, "how long to wait for a cluster that does not answer yet, or has too few brokers")
	f.StringVar(&a.loginBrokers, "login-brokers", "", "listener with SCRAM at which to compare passwords; by default, the listener of the connection")
	f.StringVar(&a.loginFile, "login-config", "", "file of client properties for that listener (bootstrap.servers, security.protocol, ssl.*)")
	_ = cmd.MarkFlagRequired("file")
	return cmd
}

func (a *applier) run(ctx context.Context) error {
	if err := a.load(); err != nil {
		return a.refusal(err)
	}

	if err := a.connect(); err != nil {
		return err
	}
	defer a.client.Close()

	p, err := a.awaitPlan(ctx)
	if err != nil {
		return a.refusal(err)
	}
	if err := a.printPlan(p); err != nil {
		return err
	}
	a.warnOfOwners(ctx, p)
	a.warnOfSkips(ctx, p)
	a.warnOfNamedGroups(ctx, p)
	a.warnOfMissingCopies(ctx, p)

	if irreversible := p.Irreversible(); a.reversibleOnly && len(irreversible) > 0 {
		return fmt.Errorf("nothing was changed, because of --reversible-only:\n%s", a.explain(irreversible))
	}
	if a.dryRun || a.check || len(p.Changes) == 0 {
		return a.printOutcome(p, false)
	}

	if err := a.confirmPruning(ctx, p); err != nil {
		return a.refusal(err)
	}
	if err := a.execute(ctx, p); err != nil {
		return fmt.Errorf("the plan may be applied in part, and another run completes it:\n%s", a.explain(err))
	}
	return a.printOutcome(p, true)
}

func (a *applier) load() error {
	files, err := listFiles(a.paths)
	if err != nil {
		return err
	}
	for _, path := range files.skipped {
		fmt.Fprintf(a.Env.Err, "warning: %s is not read, because of its file extension\n", command.EscapeControls(path))
	}

	a.file, err = readFiles(files.paths, a.Env.In)
	if err != nil {
		return err
	}

	a.passwords, err = readPasswords(a.file)
	return err
}

// awaitPlan makes a plan, and until --wait is over tries again after the errors of a cluster that is starting.
func (a *applier) awaitPlan(ctx context.Context) (plan.Plan, error) {
	deadline := time.Now().Add(a.patience)
	reported := ""
	for {
		p, err := a.makePlan(ctx)
		mayBeStarting := isTransient(err) || errors.Is(err, kerr.InvalidReplicationFactor)
		if !mayBeStarting || time.Now().After(deadline) {
			return p, err
		}

		if cause := a.explain(err); cause != reported {
			reported = cause
			fmt.Fprintf(a.Env.Err, "waiting: %s\n", cause)
		}
		if err := wait.Sleep(ctx, time.Second); err != nil {
			return p, err
		}
	}
}

func (a *applier) makePlan(ctx context.Context) (plan.Plan, error) {
	state, err := a.findTarget(ctx)
	if err != nil {
		return plan.Plan{}, err
	}

	state.Logins, err = a.tryLogins(ctx, state.Users)
	if err != nil {
		return plan.Plan{}, err
	}

	// Validation needs the rights to make the changes, which --check must do without.
	p, err := plan.New(a.target, state)
	if err != nil || a.check {
		return p, err
	}
	return p, a.validate(ctx, p)
}

// findTarget reads the cluster, and sets target, kept and connectorsUnknown.
func (a *applier) findTarget(ctx context.Context) (state plan.State, err error) {
	var around plan.Surroundings
	if a.prune.enabled && a.file.Sections["topics"] {
		around, err = a.observeSurroundings(ctx)
	}
	if err != nil {
		return state, err
	}

	needed := scopeOf(a.file)
	declaredTopics := len(needed.topics)
	if a.prune.enabled {
		needed = a.prune.widen(needed, a.file, around)
	}
	if len(needed.topics) > declaredTopics {
		a.observeWorkers(ctx, &around)
	}
	a.connectorsUnknown = around.ConnectorsUnknown()

	state, err = a.observe(ctx, needed)
	if err != nil {
		return state, err
	}

	if user := a.ownUser(); user != "" {
		state.Caller = manifest.UserPrefix + user
	}
	a.target = a.file
	if a.prune.enabled {
		a.target, a.kept, err = plan.Prune(a.file, state, around, a.prune.prefixes)
	}
	return state, err
}

func (a *applier) refusal(err error) error {
	return fmt.Errorf("nothing was changed:\n%s", a.explain(err))
}

func (a *applier) explain(err error) string {
	if problems, ok := errors.AsType[manifest.Problems](err); ok {
		return problems.In(a.file.Sources)
	}
	return a.cluster.explain(err).Error()
}
