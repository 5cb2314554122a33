// SPDX-License-Identifier: Apache-2.0

package server

import (
	"context"
	"fmt"
	"log/slog"

	"gregor/connect/mirror"
	"gregor/internal/cli/command"
	"gregor/internal/client"
	"gregor/internal/client/javalogin"
	"gregor/internal/client/javaprovider"
	worker "gregor/internal/service/connect/server"
)

func runMirrorMaker(ctx context.Context, e *command.Env, path string, clusters []string) error {
	properties, err := client.Load(path)
	if err != nil {
		return err
	}
	aws := javalogin.Direct()
	properties, err = javaprovider.Stores{AWS: aws, Account: javaprovider.PodAccount}.Fetch(ctx, properties)
	if err != nil {
		return fmt.Errorf("%s: %w", path, err)
	}

	file, err := mirror.ParseFile(properties, clusters)
	if err != nil {
		return fmt.Errorf("%s: %w", path, err)
	}
	process := worker.Dedicated{
		Listener: file.Listener, ChildCommand: workerOptions(e).ChildCommand, Version: e.Version, Log: slog.New(logHandler(e)),
		Logins: javalogin.New(aws),
	}
	for _, warning := range file.Warnings {
		process.Log.Warn("configuration", "warning", warning)
	}
	for _, f := range file.Flows {
		flow := worker.Flow{Source: f.Source, Target: f.Target, Worker: f.Worker, Connectors: f.Connectors, Plugins: f.Plugins}
		if !f.Enabled {
			flow.Advice = fmt.Sprintf("This flow only writes heartbeats; %s->%s.emit.heartbeats.enabled=false turns it off", f.Source, f.Target)
		}
		process.Flows = append(process.Flows, flow)
	}
	stop, err := limitMemory(ctx, nil)
	if err != nil {
		return err
	}
	defer stop()

	process.Started = supervised(process.Log).reportServing
	return process.Run(ctx)
}
