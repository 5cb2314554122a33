// SPDX-License-Identifier: Apache-2.0

// Package server puts a Connect worker together from its settings, in the process of a broker or apart.
package server

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"strings"
	"sync"
	"time"

	"gregor/connect"
	"gregor/internal/client"
	"gregor/internal/config"
	"gregor/internal/config/backslash"
	"gregor/internal/service"
	"gregor/internal/service/connect/herder"
	"gregor/internal/service/connect/java"
	"gregor/internal/service/connect/loglevel"
	"gregor/internal/service/connect/owner"
	"gregor/internal/service/connect/rest"
	"gregor/internal/service/connect/task"
	"gregor/internal/service/httpd"
)

// Options are what a program decides about its worker.
type Options struct {
	Plugins        []connect.Plugin
	Standalone     bool
	ConnectorFiles []string // created at the start of a standalone worker
	ChildCommand   []string // runs a task in a process of its own; nil: never
	Version        string
}

// Standalone returns the environment of a worker in a process of its own. file may be empty.
func Standalone(file string, overrides map[string]string, log *slog.Logger) (*service.Env, error) {
	properties, err := client.Load(file)
	if err != nil {
		return nil, err
	}
	for name := range properties {
		if name == "connector.class" || strings.HasPrefix(name, "{") {
			return nil, fmt.Errorf("%s configures a connector; the first file must have the worker's properties", file)
		}
	}
	properties = client.Properties{"bootstrap.servers": defaultBrokers}.Merge(properties).Merge(overrides)
	own := java.WithoutInstalledProviders(connect.Config(properties))
	files := config.ClientFiles(own)
	if file != "" {
		files.Private = append(files.Private, file)
	}
	if err := config.ResolveProviders(own); err != nil {
		return nil, err
	}

	settings := maps.Clone(own)
	if providers, listed := properties["config.providers"]; listed {
		settings["config.providers"] = providers // The Java worker gets all of them.
	}
	env, err := service.Standalone("connect", settings, own, log)
	if err != nil {
		return nil, err
	}
	env.Files = files
	return env, nil
}

// worker has the parts that must be stopped.
type worker struct {
	api, admin *httpd.Server // admin is nil without admin.listeners
	runtime    *task.Runtime
	stopHerder context.CancelFunc
	running    sync.WaitGroup
}

// Start implements service.Start.
func (o Options) Start(ctx context.Context, given *service.Env) (_ *service.Running, err error) {
	env, levels := *given, loglevel.New()
	env.Log = levels.Logger(env.Log.Handler())
	env.Settings = service.Settings{}
	maps.Copy(env.Settings, given.Settings)
	settings, err := configure(&env)
	if err != nil {
		return nil, err
	}
	lifetime, stopHerder := context.WithCancel(context.Background())
	w := &worker{stopHerder: stopHerder}
	defer func() {
		if err != nil {
			_ = w.stop(context.WithoutCancel(ctx))
		}
	}()
	if err := w.listen(&env); err != nil {
		return nil, err
	}
	h, err := w.newHerder(o, &env, settings, levels)
	if err != nil {
		return nil, err
	}
	failed := make(chan error, 1)
	w.running.Go(func() {
		if err := h.Run(lifetime); err != nil {
			failed <- err
		}
	})
	if err := errors.Join(env.Metrics.Register(h), env.Metrics.Register(w.runtime),
		createConnectors(ctx, h, env.Log, o.ConnectorFiles)); err != nil {
		return nil, err
	}
	urls := w.serve(&env, &rest.API{Herder: h, Java: w.startJava(&env, h), Env: &env, Server: w.api, Version: o.Version})
	return &service.Running{URLs: urls, Handler: w.api.Handler(), Stop: w.stop, Failed: failed, Describe: h.Description}, nil
}

func (w *worker) listen(env *service.Env) (err error) {
	w.api, err = httpd.Listen(env, httpd.Options{Default: DefaultURL, Public: rest.IsPublic, OwnLogin: rest.IsForCatalog})
	if err != nil || env.Settings.Text("admin.listeners") == "" {
		return err
	}
	admin := *env
	admin.Settings = maps.Clone(env.Settings)
	maps.Copy(admin.Settings, env.Settings.Below("admin.listeners.https."))
	if len(env.Settings.Below("admin.listeners.https.")) > 0 {
		maps.DeleteFunc(admin.Settings, func(name, _ string) bool { return strings.HasPrefix(name, "listeners.https.") })
	}
	w.admin, err = httpd.Listen(&admin, httpd.Options{Setting: "admin.listeners"})
	return err
}

func (w *worker) serve(env *service.Env, api *rest.API) (urls []string) {
	_, hasAdminListeners := env.Settings["admin.listeners"] // If it is empty, /admin is off.
	w.api.Serve(api.Handler(true, !hasAdminListeners))
	if w.admin == nil {
		return w.api.URLs()
	}
	w.admin.Serve(api.Handler(false, true))
	return append(w.api.URLs(), w.admin.URLs()...)
}

func (w *worker) newHerder(o Options, env *service.Env, settings connect.Config, levels *loglevel.Levels) (*herder.Herder, error) {
	clientOptions, err := env.ClientOptions(env.Self())
	if err != nil {
		return nil, err
	}
	tasks := task.Options{
		Plugins: o.Plugins, Worker: maps.Clone(env.Settings), Standalone: o.Standalone, ChildCommand: o.ChildCommand,
		Version: o.Version, Log: env.Log, Forbidden: java.PrivatePaths(settings),
	}
	tasks.NodeState = func() task.NodeState { return o.ownFiles(env, settings) }
	if env.Node != nil {
		tasks.Worker["bootstrap.servers"] = env.Node.Bootstrap()
		tasks.Dial = env.Dialer(env.Self())
		tasks.ActAs = func(o owner.Owner, connector string) task.Delegate { return actAs(env, o, connector) }
		tasks.RegistryURL, tasks.RegistryHTTP, _ = env.Sibling("registry", env.Self())
	} else if env.LoginRequired() {
		tasks.ActAs = func(o owner.Owner, connector string) task.Delegate { return logInAs(env, o, connector) }
	}
	if w.runtime, err = task.NewRuntime(tasks); err != nil {
		return nil, err
	}
	_, workerID, _ := strings.Cut(w.api.Advertised(), "://")
	return herder.New(herder.Options{
		Settings: settings, Standalone: o.Standalone, Lazy: env.Node != nil, WorkerID: workerID, URL: w.api.Advertised() + "/",
		ClientOptions: clientOptions, Runtime: w.runtime, Levels: levels, Log: env.Log, LacksTopic: env.LacksTopic, Version: o.Version,
		Leader: rest.LeaderClient{HTTP: w.api.Client(), Algorithm: settings.String("inter.worker.signature.algorithm"), Version: o.Version},

		EarlierLevel: earlierLevel(env.Node),
	})
}

func createConnectors(ctx context.Context, h *herder.Herder, log *slog.Logger, files []string) error {
	for _, file := range files {
		c, initialState, err := task.ReadConnectorFile(file)
		if err != nil {
			return err
		}
		for _, warning := range backslash.Warnings(file) {
			log.Warn("configuration", "warning", warning)
		}
		if err := h.CreateFromFile(ctx, c, initialState); err != nil {
			return fmt.Errorf("%s: %s", file, strings.TrimSuffix(err.Error(), herder.InvalidHint))
		}
	}
	return nil
}

// requestGrace is how long a stopping worker waits for requests, so that the time is left to its tasks.
const requestGrace = 2 * time.Second

func (w *worker) stop(ctx context.Context) (err error) {
	ctx, cancel := context.WithTimeout(ctx, requestGrace)
	defer cancel()
	for _, s := range []*httpd.Server{w.api, w.admin} {
		if s != nil {
			err = cmp.Or(s.Close(ctx), err)
		}
	}
	w.stopHerder()
	w.running.Wait()
	if w.runtime != nil {
		w.runtime.Close()
	}
	return err
}
