// SPDX-License-Identifier: Apache-2.0

// Package worker runs a Kafka Connect worker inside a Go program, with the program's own connectors.
//
//	func main() { worker.Main(myPlugin) }
//
// The worker has Connect's REST API, and Kafka's converters and transforms. To include Gregor's connectors, add
// the plugins of their packages. With Main, tasks can run in child processes (gregor.isolation); with Start
// and Run, all are in the program's own.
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

// Config describes a worker.
type Config struct {
	// Plugins are the connectors, and further converters, transforms and predicates.
	Plugins []connect.Plugin
	// File is a worker.properties; it may be empty. Properties override it.
	File       string
	Properties map[string]string
	// Standalone runs the worker without a group, with source offsets in offset.storage.file.filename.
	Standalone bool
	// ConnectorFiles, in JSON or as properties, are started at once. They imply Standalone.
	ConnectorFiles []string
	// Version is reported for plugins that have none. The default is "dev".
	Version string
	// Log is slog.Default() if nil.
	Log *slog.Logger

	childCommand []string
}

// Worker is a running worker. Its methods are safe for concurrent use.
type Worker struct {
	running *service.Running
	stop    func() error
}

// Start returns when the REST API listens. The worker connects to the brokers in the background, and runs
// until Stop; ctx limits only the start.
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

// URL returns the first listener of the REST API, with its actual port.
func (w *Worker) URL() string { return w.running.URLs[0] }

// Failed delivers one error if the worker cannot continue, for example because its config topic is not
// compacted. Failures of brokers and tasks are retried instead.
func (w *Worker) Failed() <-chan error { return w.running.Failed }

// Stop lets the tasks flush and commit, and leaves the group.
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

// Main is a whole program with the arguments worker.properties [connector file ...]. It runs until it is
// interrupted, and then exits, with status 1 after an error. It starts the program again for each isolated
// task, so the program should do nothing else before.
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
