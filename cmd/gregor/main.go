// SPDX-License-Identifier: Apache-2.0

// Command gregor is Kafka in one binary: broker, controller and tools.
package main

import (
	"context"
	"os"
	"os/signal"
	"syscall"
	_ "time/tzdata" // for connectors' time zones in containers and on Windows

	"gregor/connect/builtin"
	"gregor/internal/cli"
	"gregor/internal/cli/startup"
)

func main() {
	startup.HideSecretArguments()
	startup.UseWritableDirs()
	cli.TuneMemory(os.Args)
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	context.AfterFunc(ctx, stop) // a second signal ends what does not end by the first
	env := cli.OSEnv()
	env.Plugins = builtin.Plugins
	status := cli.Main(ctx, os.Args, env)
	stop()
	os.Exit(status)
}
