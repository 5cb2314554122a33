// SPDX-License-Identifier: Apache-2.0

package server

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/lmittmann/tint"
	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/cli/command"
	"gregor/internal/client"
	"gregor/internal/config"
	"gregor/internal/config/backslash"
	"gregor/internal/service/connect/herder"
	"gregor/internal/service/connect/task"
	"gregor/internal/service/recordtext"
)

// connectTaskCommands returns the subcommands of connect that run tasks without a worker.
func connectTaskCommands(e *command.Env) []*cobra.Command {
	return []*cobra.Command{newConnectRun(e), newConnectReplay(e), {
		Use: "task", Short: "run one task for a worker, which starts this command itself", Hidden: true, Args: cobra.NoArgs,
		RunE: func(*cobra.Command, []string) error { return task.ServeChild(plugins(e)) },
	}}
}

// taskFlags are the flags that stand in for a worker's configuration.
type taskFlags struct {
	command.Connection
	workerFile string
	overrides  []string
}

func (f *taskFlags) addWorkerFlags(cmd *cobra.Command) {
	cmd.Flags().StringVar(&f.workerFile, "worker", "", "a worker's properties file, for its brokers, converters and config providers")
	cmd.Flags().StringArrayVarP(&f.overrides, "override", "o", nil, "name=value of a worker property; may be repeated")
}

// runtimeOptions layers the defaults, the worker's file and the flags. A profile is not used for the file's brokers.
func (f *taskFlags) runtimeOptions(defaults client.Properties) (task.Options, error) {
	worker, err := client.Load(f.workerFile)
	if err != nil {
		return task.Options{}, err
	}
	for _, override := range f.overrides {
		name, value, ok := strings.Cut(override, "=")
		if !ok {
			return task.Options{}, command.Usagef("--override %s: expected name=value", override)
		}
		worker[strings.TrimSpace(name)] = value
	}

	f.PassesOn = true
	if worker["bootstrap.servers"] == "" || f.Brokers+f.File+f.Profile != "" {
		if err := f.FindBrokers(); err != nil {
			return task.Options{}, err
		}
	}

	login, err := f.Properties()
	if err != nil {
		return task.Options{}, err
	}

	worker.Merge(login)
	worker["bootstrap.servers"] = cmp.Or(f.Brokers, worker["bootstrap.servers"])
	worker = defaults.Merge(worker)
	return task.Options{
		Plugins: plugins(f.Env), Worker: worker, Standalone: true, ChildCommand: workerOptions(f.Env).ChildCommand, Version: f.Env.Version,
		Log: slog.New(tint.NewTextHandler(command.Unescaped(f.Env.Err), &tint.Options{
			TimeFormat: time.TimeOnly, NoColor: !f.Env.Terminal,
		})),
	}, config.ResolveProviders(worker)
}

// builtInProviders lets a connector file of the user's own refer to the user's secrets.
func builtInProviders() client.Properties {
	return client.Properties{
		"config.providers": "env,file,directory", "config.providers.env.class": "EnvVarConfigProvider",
		"config.providers.file.class": "FileConfigProvider", "config.providers.directory.class": "DirectoryConfigProvider",
	}
}

// readConnector names a connector after its file, unless it has a name.
func readConnector(path string) (map[string]string, error) {
	properties, _, err := task.ReadConnectorFile(path)
	if err == nil && properties["name"] == "" {
		properties["name"] = strings.TrimSuffix(filepath.Base(path), filepath.Ext(path))
	}
	return properties, err
}

// connectorRun runs one connector in the foreground. The runtime calls print and onStatus from the goroutines
// of the tasks; run sets log and stop before it starts them.
type connectorRun struct {
	taskFlags
	dry   bool
	limit int

	log     *slog.Logger
	stop    context.CancelCauseFunc
	mu      sync.Mutex // guards what follows
	out     *bufio.Writer
	printed int
}

func newConnectRun(e *command.Env) *cobra.Command {
	r := &connectorRun{taskFlags: taskFlags{Connection: command.Connection{Env: e}}}
	cmd := &cobra.Command{
		Use: "run FILE", Short: "run one connector in the foreground", Args: cobra.ExactArgs(1),
		Long: "Run the connector that FILE configures, in JSON or as properties, without a worker or a REST API.\n" +
			"A source keeps its positions in FILE.offsets. Failed tasks restart, unless gregor.restart=never.\n\n" +
			"--dry prints, as JSON, the records that a source would produce or a sink would get.\n" +
			"It commits and acknowledges nothing, and does not open a sink.",
		Example: "  gregor connect run logs.json --dry -n 5\n  gregor connect run logs.json --brokers kafka1:9092",
		RunE: func(cmd *cobra.Command, args []string) error {
			if r.limit < 0 || (r.limit > 0 && !r.dry) {
				return command.Usagef("--number needs --dry, and must not be negative")
			}
			return r.run(cmd.Context(), args[0])
		},
	}
	r.addWorkerFlags(r.AddBrokerFlags(cmd))
	cmd.Flags().BoolVar(&r.dry, "dry", false, "print the records instead of writing them")
	cmd.Flags().IntVarP(&r.limit, "number", "n", 0, "with --dry, stop after so many records")
	return cmd
}

func (r *connectorRun) run(ctx context.Context, path string) error {
	if !r.dry { // A dry run prints records, which must not be dropped.
		r.Env.QueueOutput()
	}

	stopTuning, err := limitMemory(ctx, nil)
	if err != nil {
		return err
	}
	defer stopTuning()

	properties, err := readConnector(path)
	if err != nil {
		return err
	}
	o, err := r.runtimeOptions(builtInProviders().Merge(map[string]string{"offset.storage.file.filename": path + ".offsets"}))
	if err != nil {
		return err
	}
	r.log = o.Log
	for _, warning := range backslash.Warnings(path) {
		r.log.Warn("configuration", "warning", warning)
	}
	if r.dry {
		r.out = bufio.NewWriter(r.Env.Out)
		o.Preview = r.print
		properties["gregor.restart"] = "never"
	}
	rt, err := task.NewRuntime(o)
	if err != nil {
		return err
	}
	defer rt.Close()
	ctx, r.stop = context.WithCancelCause(ctx)
	defer r.stop(nil)
	version, err := rt.BehaviourOfFile(ctx, properties)
	if ctx.Err() != nil { // The user has ended the wait for the brokers.
		return nil
	}
	if err != nil {
		return fmt.Errorf("%s: %w", path, err)
	}
	local, err := rt.StartLocal(properties, version, r.onStatus)
	if err != nil {
		return fmt.Errorf("%s: %w", path, err)
	}
	defer r.keepOffsets(ctx, rt, local, properties)()
	r.watch(ctx, local)
	local.Stop()
	r.reportProgress(local, "stopped", map[int]string{})
	if cause := context.Cause(ctx); errors.As(cause, new(command.ExitStatus)) {
		return cause
	}
	return nil
}

// keepOffsets keeps the offsets of a sink from expiring, as a worker does, because the command keeps running after the tasks have failed.
func (r *connectorRun) keepOffsets(ctx context.Context, rt *task.Runtime, local *task.Local, properties map[string]string) (stop func()) {
	if plugin, _ := rt.Find(strings.TrimSpace(properties["connector.class"])); r.dry || !herder.IsSink(plugin.Type, properties) {
		return func() {}
	}

	sinks := func(context.Context) herder.Sinks {
		return herder.Sinks{strings.TrimSpace(properties["name"]): properties}
	}
	keep := func(limited context.Context, name string, properties map[string]string) (time.Duration, error) {
		interval, err := rt.KeepOffsets(limited, name, properties)
		if err != nil && ctx.Err() == nil && !slices.ContainsFunc(local.Tasks(), isWorking) {
			r.log.Warn(herder.ExpiryWarning, "error", err)
		}
		return interval, err
	}

	var keeper sync.WaitGroup
	keeper.Go(func() { new(herder.OffsetKeeper).Run(ctx, sinks, keep) })
	return func() {
		r.stop(nil)
		keeper.Wait()
	}
}

func isWorking(h *task.Handle) bool {
	s := h.Status()
	return s.State == task.Running && s.Stall.Since.IsZero()
}

func (r *connectorRun) onStatus(id string, s task.Status) {
	switch {
	case s.State == task.Failed && s.Final:
		r.stop(command.ExitStatus(1)) // the runtime has logged why
	case s.State == task.Running && !s.Done && !r.dry:
		r.log.Info("running", "id", id)
	}
}

// watch reports progress until ctx ends or all tasks have finished.
func (r *connectorRun) watch(ctx context.Context, local *task.Local) {
	check := time.Tick(100 * time.Millisecond)
	report := time.Tick(5 * time.Second)
	reported := map[int]string{}
	for {
		select {
		case <-ctx.Done():
			return
		case <-report:
			r.reportProgress(local, "progress", reported)
		case <-check:
			if allDone(local.Tasks()) {
				return
			}
		}
	}
}

func allDone(tasks []*task.Handle) bool {
	return len(tasks) > 0 && !slices.ContainsFunc(tasks, func(h *task.Handle) bool { return !h.Status().Done })
}

// reportProgress logs the tasks that have changed since reported.
func (r *connectorRun) reportProgress(local *task.Local, message string, reported map[int]string) {
	for i, h := range local.Tasks() {
		s := h.Status()
		var attrs []any
		if !r.dry {
			attrs = append(attrs, "records", s.Records)
		}
		if s.Waiting != "" && s.State != task.Failed {
			attrs = append(attrs, "detail", s.Waiting)
		}
		summary, _, _ := strings.Cut(fmt.Sprint(attrs...), " (") // without the time that it has waited
		if summary != reported[i] && summary != "" {
			reported[i] = summary
			r.log.With("task", i).Info(message, attrs...)
		}
	}
}

func (r *connectorRun) print(record *kgo.Record) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.printed++
	if r.limit == 0 || r.printed <= r.limit {
		_, _ = r.out.Write(command.RecordJSON(record, &recordtext.Decoder{})) // Flush reports the error.
	}
	if r.out.Flush() != nil || r.printed == r.limit {
		r.stop(nil)
	}
}
