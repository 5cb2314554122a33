// SPDX-License-Identifier: Apache-2.0

// Package cli is gregor's command line. It has the commands that are clients of a cluster, in files
// named after them: they speak the Kafka protocol as any client would, and only `log` and `doctor` also
// look at a data directory. Package server has the commands that start something, and package command
// what both kinds share. Kafka's own tools are in package kafka, and are reached as
// `gregor kafka-topics ...` or through a link of that name (see install_tools.go).
//
// Conventions: a table on standard output for people, `--json` for programs
// (one document, stable names), progress and errors on standard error, exit
// status 0, 1 for a failure, 2 for an invalid command line.
package cli

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"
	"golang.org/x/term"

	"gregor/internal/cli/command"
	"gregor/internal/cli/kafka"
	"gregor/internal/cli/profile"
	"gregor/internal/cli/server"
)

// Version is the release of gregor, set by the linker for a release build.
var Version = "dev"

// Env is what the command line may use of the outside world.
type Env = command.Env

// OSEnv is the environment of the running process.
func OSEnv() *Env {
	self, err := os.Executable()
	if err != nil {
		self = os.Args[0]
	}
	terminal := term.IsTerminal(int(os.Stdout.Fd()))
	return &Env{
		In: os.Stdin, Out: os.Stdout, Err: os.Stderr, Terminal: terminal, Prompt: terminal && term.IsTerminal(int(os.Stdin.Fd())),
		Self: self, Version: Version, Profiles: profile.UserDir(), Profile: os.Getenv("KAFKA_PROFILE"),
	}
}

// Main runs the command line args, of which the first is the program's name,
// and returns the exit status.
func Main(ctx context.Context, args []string, e *Env) int {
	if tool, ok := kafka.Find(filepath.Base(args[0])); ok {
		return tool.Exec(ctx, server.ToolEnv(e), args[1:])
	}
	// The tools parse for themselves: cobra must not see their arguments.
	if len(args) > 1 {
		if tool, ok := kafka.Find(args[1]); ok {
			return tool.Exec(ctx, server.ToolEnv(e), args[2:])
		}
		if x, ok := kafka.FindMissingTool(args[1]); ok {
			fmt.Fprintf(e.Err, "gregor: %s.\n", x)
			return 1
		}
	}
	root := newRoot(e)
	root.SetArgs(args[1:])
	ran, err := root.ExecuteContextC(ctx)
	if err == nil {
		return 0
	}
	if status, ok := errors.AsType[command.ExitStatus](err); ok {
		return int(status)
	}
	fmt.Fprintln(e.Err, "gregor: "+strings.TrimSpace(err.Error()))
	if command.IsUsage(err) || ran.ValidateRequiredFlags() != nil {
		return 2
	}
	return 1
}

// countArguments makes every command report its usage when it gets the wrong number of arguments.
func countArguments(c *cobra.Command) {
	if count := c.Args; count != nil {
		c.Args = func(c *cobra.Command, args []string) error {
			if count(c, args) != nil {
				return command.Usagef("expected %s (see %s --help)", c.UseLine(), c.CommandPath())
			}
			return nil
		}
	}
	for _, sub := range c.Commands() {
		countArguments(sub)
	}
}

func newRoot(e *Env) *cobra.Command {
	root := command.Parent("gregor", "Kafka in one binary: broker, controller and tools")
	root.SilenceErrors = true
	root.SilenceUsage = true
	addVersionFlag(root, e)
	root.SetIn(e.In)
	root.SetOut(e.Out)
	root.SetErr(e.Err)
	root.SetFlagErrorFunc(func(c *cobra.Command, err error) error {
		return command.Usagef("%w (see %s --help)", err, c.CommandPath())
	})
	root.AddGroup(&cobra.Group{ID: "own", Title: "Commands:"}, &cobra.Group{ID: "kafka", Title: "Kafka's own tools, flag for flag:"})
	for _, c := range ownCommands(e) {
		c.GroupID = "own"
		root.AddCommand(c)
	}
	countArguments(root)
	for _, t := range kafka.Tools() {
		root.AddCommand(&cobra.Command{
			Use: t.Name, Short: t.About, GroupID: "kafka", DisableFlagParsing: true,
			RunE: func(c *cobra.Command, args []string) error {
				return command.ExitStatus(t.Exec(c.Context(), server.ToolEnv(e), args))
			},
		})
	}
	return root
}

// ownCommands lists gregor's commands. Kafka's tools are listed in package kafka.
func ownCommands(e *Env) []*cobra.Command {
	worker := server.Connect(e)
	worker.AddCommand(newConnectStatus(e))
	return []*cobra.Command{
		server.Node(e), server.Registry(e), server.Gateway(e), server.Console(e), server.Container(e), worker,
		newLogin(e), newProfile(e), newTopic(e), newProduce(e), newConsume(e), newGroup(e), newStreams(e), newSchema(e), newTxn(e),
		newConfig(e), newUser(e), newACL(e), newRole(e), newQuota(e),
		newCluster(e), newDoctor(e), newLog(e), newPerf(e), newInstall(e), newVersion(e),
	}
}
