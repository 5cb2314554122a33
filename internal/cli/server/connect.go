// SPDX-License-Identifier: Apache-2.0

package server

import (
	"context"
	"log/slog"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"gregor/connect"
	"gregor/internal/base/memory"
	"gregor/internal/cli/command"
	"gregor/internal/cli/kafka"
	worker "gregor/internal/service/connect/server"
)

func plugins(e *command.Env) []connect.Plugin {
	if e.Plugins == nil {
		return nil
	}
	return e.Plugins()
}

func workerOptions(e *command.Env) worker.Options {
	return worker.Options{Plugins: plugins(e), ChildCommand: []string{e.Self, "connect", "task"}, Version: e.Version}
}

// Connect returns `gregor connect`.
func Connect(e *command.Env) *cobra.Command {
	var w kafka.ConnectWorker
	var brokers string
	c := command.Parent("connect [WORKER.properties [CONNECTOR-FILE...]]", "create, change and show connectors, or run a Kafka Connect worker")
	c.Long = "The subcommands manage the connectors of a running worker, which may also be Kafka's.\n\n" +
		"Without a subcommand, run a worker. Its file has the properties of Kafka's workers, and its REST API\n" +
		"listens on " + worker.DefaultURL + ". Workers with the same group.id share their connectors.\n\n" +
		"With connector files, in JSON or as properties, the worker is standalone: it runs these\n" +
		"alone and keeps source offsets in a file. `gregor server --with connect` runs a worker\n" +
		"inside the broker's process."
	c.Example = "  gregor connect create source.json\n  gregor connect status\n" +
		"  gregor connect --brokers localhost:9092\n  gregor connect worker.properties\n" +
		"  gregor connect worker.properties source.json sink.properties"
	helpOrUnknown := c.RunE
	c.RunE = func(c *cobra.Command, args []string) error {
		if (len(args) == 0 && c.Flags().NFlag() == 0) || (len(args) > 0 && !namesFile(args[0])) {
			return helpOrUnknown(c, args)
		}
		if len(args) > 0 {
			w.File, w.ConnectorFiles = args[0], args[1:]
		}
		if brokers != "" {
			w.Overrides = append(w.Overrides, "bootstrap.servers="+brokers)
		}
		return runWorker(c.Context(), e, w)
	}
	c.Flags().StringVarP(&brokers, "brokers", "b", "", "brokers to connect to, in place of the file's bootstrap.servers")
	c.Flags().StringArrayVarP(&w.Overrides, "override", "o", nil, "name=value that wins over the file; may be repeated")
	c.Flags().BoolVar(&w.Standalone, "standalone", false, "run without a group, also without connector files")
	c.AddCommand(connectTaskCommands(e)...)
	return c
}

// namesFile tells a file from a mistyped subcommand.
func namesFile(arg string) bool {
	_, err := os.Stat(arg)
	return err == nil || strings.ContainsAny(arg, `./\`)
}

func runWorker(ctx context.Context, e *command.Env, w kafka.ConnectWorker) error {
	overrides := map[string]string{}
	for _, override := range w.Overrides {
		name, value, ok := strings.Cut(override, "=")
		if !ok {
			return command.Usagef("--override %s: expected name=value", override)
		}
		overrides[strings.TrimSpace(name)] = value
	}
	env, err := worker.Standalone(w.File, overrides, slog.New(logHandler(e)))
	if err != nil {
		return err
	}
	o := workerOptions(e)
	o.Standalone = w.Standalone || len(w.ConnectorFiles) > 0
	o.ConnectorFiles = w.ConnectorFiles
	memory.Process().SetWorker()
	return runService(ctx, env, e.Out, o.Start)
}
