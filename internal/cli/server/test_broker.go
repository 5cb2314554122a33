// SPDX-License-Identifier: Apache-2.0

package server

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"runtime"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"gregor/broker/registry"
	"gregor/internal/cli/application"
	"gregor/internal/cli/command"
	"gregor/internal/testbroker"
	"gregor/internal/testbroker/control"
)

// TestBroker returns `gregor test-broker`, the only command that can inject faults.
func TestBroker(e *command.Env) *cobra.Command {
	var flags testBrokerFlags
	c := &cobra.Command{
		Use:   "test-broker [flags] [-- COMMAND...]",
		Short: "run brokers in memory for a test, and inject faults",
		Long: "Run one broker or a cluster in memory, on free ports of 127.0.0.1.\n\n" +
			"With a command, run it with the addresses in KAFKA_BROKERS, KAFKA_BOOTSTRAP_SERVERS and\n" +
			"SPRING_KAFKA_BOOTSTRAP_SERVERS, and exit with its status. If it fails, describe the topics\n" +
			"and groups. Processes that it leaves behind are killed.\n\n" +
			"Without a command, take lines of JSON until standard input ends. They start the brokers, send\n" +
			"and read records, wait for groups, and inject faults. The packages for Python, Node and Java\n" +
			"do this for you, and docs/reference/test-broker.md describes the protocol.",
		Example: "  gregor test-broker -- dotnet test\n" +
			"  gregor test-broker --nodes 3 --registry -o num.partitions=4 -- cargo test",
		RunE: func(c *cobra.Command, args []string) error {
			out := command.Unescaped(e.Out) // JSON has its own escapes.
			cfg := control.Config{In: e.In, Out: out, Log: io.Discard, Version: e.Version, Registry: registry.Service()}
			switch dash := c.ArgsLenAtDash(); {
			case dash == 0 && len(args) > 0:
				return flags.runCommand(c.Context(), e, cfg, args)
			case dash >= 0 || len(args) > 0 || c.Flags().NFlag() > 0:
				return command.Usagef("expected a command after --, as in: gregor test-broker --nodes 3 -- make test")
			}

			// A test's requests come one after another, and waking a second thread for each costs as much as serving it.
			if os.Getenv("GOMAXPROCS") == "" {
				runtime.GOMAXPROCS(1)
			}
			e.QueueOutput() // The queue drops lines, so the responses do not use it.
			cfg.Log = e.Err
			return control.Serve(c.Context(), cfg)
		},
	}

	f := c.Flags()
	f.IntVar(&flags.nodes, "nodes", 1, "the number of brokers")
	f.IntVar(&flags.port, "port", 0, "the port of node 1, which further nodes follow; by default, free ports")
	f.BoolVar(&flags.registry, "registry", false, "run a schema registry, and set SCHEMA_REGISTRY_URL")
	f.IntVar(&flags.registryPort, "registry-port", 0, "run a schema registry on this port")
	f.StringArrayVarP(&flags.overrides, "override", "o", nil, "a broker setting as `key=value`; can be repeated")
	f.Int64Var(&flags.diskBytes, "disk-bytes", control.DefaultDiskBytes, "the size of each node's disk in memory")
	return c
}

type testBrokerFlags struct {
	nodes, port, registryPort int
	registry                  bool
	overrides                 []string
	diskBytes                 int64
}

func (f *testBrokerFlags) options() (*control.Options, error) {
	o := &control.Options{Nodes: &f.nodes, Port: &f.port, Registry: f.registry, DiskBytes: &f.diskBytes, Settings: map[string]string{}}
	if f.registryPort != 0 {
		o.RegistryPort = &f.registryPort
	}
	for _, override := range f.overrides {
		name, value, hasValue := strings.Cut(override, "=")
		if !hasValue {
			return nil, command.Usagef("--override needs key=value, not %q", override)
		}
		o.Settings[name] = value
	}
	return o, nil
}

const testBrokerStartTimeout = time.Minute

// runCommand keeps the brokers running after a signal, because the command may need them to shut down.
func (f *testBrokerFlags) runCommand(ctx context.Context, e *command.Env, cfg control.Config, args []string) error {
	options, err := f.options()
	if err != nil {
		return err
	}
	alive, noteCrash := context.WithCancelCause(context.WithoutCancel(ctx))
	defer noteCrash(nil)
	starting, cancel := context.WithTimeout(ctx, testBrokerStartTimeout)
	defer cancel()
	cluster, err := options.Start(starting, cfg, noteCrash)
	if _, isInvalid := errors.AsType[*testbroker.InvalidError](err); isInvalid {
		return command.Usage(err)
	}
	if err != nil {
		return err
	}
	defer cluster.Close()
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}

	status, err := application.Command{
		Args: args, Brokers: strings.Join(cluster.Addrs(), ","), RegistryURL: cluster.Nodes()[0].URL("registry"),
		In: e.In, Out: command.Unescaped(e.Out), Err: command.Unescaped(e.Err),
	}.Run()
	switch {
	case err != nil:
		fmt.Fprintf(e.Err, "gregor: %v\n", err)
	case alive.Err() != nil:
		fmt.Fprintf(e.Err, "gregor: %v\n", context.Cause(alive))
		status = max(status, 1)
	case status != 0:
		fmt.Fprintf(e.Err, "gregor: %s has ended with status %d.\n%s", args[0], status, cluster.Report(alive))
	}
	return command.ExitStatus(status)
}
