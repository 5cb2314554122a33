// SPDX-License-Identifier: Apache-2.0

// Package worker runs a Kafka Connect worker inside a Go program, with the program's own
// connectors.
//
//	func main() { worker.Main(myPlugin) }
//
// The worker has Connect's REST API, and Kafka's converters and transforms. To include Gregor's
// connectors, add the plugins of their packages. With [Main], tasks can run in child processes
// (gregor.isolation). With [Start] and [Run], all tasks run in the program's own process.
package worker

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"os/signal"
	"strings"
	"sync"
	"syscall"

	"gregor/connect"
	"gregor/internal/service"
	"gregor/internal/service/connect/server"
	"gregor/internal/service/connect/task"
)

// Config holds the settings of a worker, for [Start] and [Run].
type Config struct {
	// Plugins lists the connectors that the worker can run, and any converters, transforms and
	// predicates beyond the built-in ones.
	Plugins []connect.Plugin
	// File is the path of a worker.properties file. If File is empty, no file is read.
	File string
	// Properties holds worker properties, which take precedence over [Config.File].
	Properties map[string]string
	// Standalone runs the worker without a group, with source offsets in offset.storage.file.filename.
	Standalone bool
	// ConnectorFiles lists the paths of connector configurations, as JSON or properties files. The
	// worker starts these connectors at once. Listing a file implies [Config.Standalone].
	ConnectorFiles []string
	// Version is the version that the worker reports for plugins without a version of their own.
	// The default is "dev".
	Version string
	// Log receives the worker's log messages. The default is [slog.Default].
	Log *slog.Logger

	childCommand []string
}

// Worker is a running worker. Its methods are safe for concurrent use.
type Worker struct {
	running *service.Running
	stop    func() error
}

// Start starts a worker, and returns once the REST API is listening. The worker connects to the
// brokers in the background, and runs until [Worker.Stop] is called. ctx limits only the start.
func Start(ctx context.Context, c Config) (*Worker, error) {
	env, err := server.Standalone(c.File, c.Properties, cmp.Or(c.Log, slog.Default()))
	if err != nil {
		return nil, err
	}
	running, err := server.Options{
		Plugins: c.Plugins, Standalone: c.Standalone || len(c.ConnectorFiles) > 0,
		ConnectorFiles: c.ConnectorFiles, Version: cmp.Or(c.Version, "dev"),
		ChildCommand: c.childCommand,
	}.Start(ctx, env)
	if err != nil {
		return nil, err
	}
	env.Log.Info("the Connect worker has started", "url", running.URLs[0])
	return &Worker{running, sync.OnceValue(func() error { return running.Stop(context.Background()) })}, nil
}

// URL returns the URL of the REST API's first listener, with the port that was actually bound.
func (w *Worker) URL() string { return w.running.URLs[0] }

// Failed returns a channel that delivers one error if the worker cannot continue, for example
// because its config topic is not compacted. Failures of brokers and tasks are retried instead.
func (w *Worker) Failed() <-chan error { return w.running.Failed }

// Stop shuts the worker down: the tasks flush and commit, and the worker leaves its group. Further
// calls return the result of the first call.
func (w *Worker) Stop() error { return w.stop() }

// Run runs a worker until ctx ends or the worker fails.
func Run(ctx context.Context, c Config) error {
	w, err := Start(ctx, c)
	if err != nil {
		return err
	}
	select {
	case <-ctx.Done():
	case err = <-w.Failed():
	}
	return errors.Join(err, w.Stop())
}

// childFlag makes Main run one task for its parent.
const childFlag = "--connect-task"

// Main runs a worker as the whole program, and never returns. The program's arguments are
// worker.properties [connector file ...]. The worker runs until the process is interrupted, and the
// exit status is 1 after an error. Main starts the program again for each isolated task, so the
// program should do nothing else before calling Main.
func Main(plugins ...connect.Plugin) {
	if err := runProgram(os.Args[1:], plugins); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	os.Exit(0)
}

func runProgram(args []string, plugins []connect.Plugin) error {
	switch {
	case len(args) == 1 && args[0] == childFlag:
		return task.ServeChild(plugins)
	case len(args) == 0 || strings.HasPrefix(args[0], "-"):
		return fmt.Errorf("usage: %s worker.properties [connector file ...]", os.Args[0])
	}
	self, err := os.Executable()
	if err != nil {
		return err
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	context.AfterFunc(ctx, stop) // A second signal ends the process at once.
	return Run(ctx, Config{Plugins: plugins, File: args[0], ConnectorFiles: args[1:], childCommand: []string{self, childFlag}})
}
