// SPDX-License-Identifier: Apache-2.0

// Package apply has the commands gregor apply and gregor export. Package manifest owns their file, and package plan decides.
//
// A run reads the file, reads the cluster, makes a plan, has the brokers validate it, prints it, carries it out, and reads
// the cluster again. It keeps no state of its own, so the next run completes one that was interrupted.
package apply

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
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
	patience                time.Duration
	loginBrokers, loginFile string

	file      manifest.File
	passwords map[string]string // by principal
}

// Command returns gregor apply.
func Command(e *command.Env) *cobra.Command {
	a := &applier{}
	a.Env = e
	cmd := a.AddFlags(&cobra.Command{
		Use: "apply -f FILE", Short: "make topics, users, ACLs, roles and quotas match a YAML file", Args: cobra.NoArgs,
		Long: "Check a file, print what differs in the cluster, and change it. gregor export writes such a file.\n\n" +
			"What the file does not name stays; to delete it, declare it with absent: true. The settings of a\n" +
			"declared topic, the ACLs and roles of a declared user and the limits of a quota are complete lists.\n\n" +
			"  topics:\n    - {name: orders, partitions: 12, replicas: 3, config: {retention.ms: 7d}}\n" +
			"  roles:\n    - {name: billing, acls: [{topic: orders, allow: [read]}]}\n" +
			"  users:\n    - {name: alice, passwordFile: alice.txt, roles: [billing]}\n" +
			"  quotas:\n    - {user: alice, limits: {consumer_byte_rate: 10MiB}}",
		Example: "  gregor apply -f cluster.yaml --dry-run\n  gregor apply -f cluster.yaml\n  gregor apply -f cluster.yaml --check",
		RunE: func(cmd *cobra.Command, _ []string) error {
			if len(a.paths) != 1 {
				return command.Usagef("expected -f once; a file may have several documents with --- between")
			}
			return a.exitError(cmd.Context(), a.run(cmd.Context()))
		},
	})

	f := cmd.Flags()
	f.StringArrayVarP(&a.paths, "file", "f", nil, "YAML or JSON file, or - for standard input")
	f.BoolVar(&a.dryRun, "dry-run", false, "print the plan and have the brokers validate it, but change nothing")
	f.BoolVar(&a.check, "check", false, "print the plan, change nothing, and exit with 1 if anything differs")
	f.DurationVar(&a.patience, "wait", 0, "how long to wait for a cluster that does not answer yet, or has too few brokers")
	f.StringVar(&a.loginBrokers, "login-brokers", "", "listener with SCRAM at which to compare passwords; without it that of the connection")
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

	if a.dryRun || a.check || len(p.Changes) == 0 {
		return a.printOutcome(p, false)
	}
	if err := a.execute(ctx, p); err != nil {
		return fmt.Errorf("the plan may be applied in part, and another run completes it:\n%s", a.explain(err))
	}
	return a.printOutcome(p, true)
}

func (a *applier) load() (err error) {
	in := a.Env.In
	if a.paths[0] != "-" {
		f, err := os.Open(a.paths[0])
		if err != nil {
			return err
		}
		defer f.Close()
		in = f
	}

	a.file, err = manifest.Read(in)
	if err != nil {
		return fmt.Errorf("%s: %w", a.fileName(), err)
	}

	a.passwords, err = readPasswords(a.file, filepath.Dir(a.paths[0]))
	return err
}

func (a *applier) fileName() string {
	if a.paths[0] == "-" {
		return "standard input"
	}
	return a.paths[0]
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
	state, err := a.observe(ctx, scopeOf(a.file))
	if err != nil {
		return plan.Plan{}, err
	}

	state.Logins, err = a.tryLogins(ctx, state.Users)
	if err != nil {
		return plan.Plan{}, err
	}

	// Validation needs the rights to make the changes, which --check must do without.
	p, err := plan.New(a.file, state)
	if err != nil || a.check {
		return p, err
	}
	return p, a.validate(ctx, p)
}

func (a *applier) refusal(err error) error {
	return fmt.Errorf("nothing was changed:\n%s", a.explain(err))
}

func (a *applier) explain(err error) string {
	if problems, ok := errors.AsType[manifest.Problems](err); ok {
		return problems.In(a.fileName())
	}
	return a.cluster.explain(err).Error()
}
