// SPDX-License-Identifier: Apache-2.0

package server

import (
	"context"
	"io"
	"os"

	"gregor/internal/base/memory"
	"gregor/internal/config"
	"gregor/internal/service"
)

// tuneMemory keeps the garbage collector within the memory limit of the process until ctx ends.
func tuneMemory(ctx context.Context) { memory.Process().Tune(ctx) }

// limitMemory gives a process without a node the limit of its settings, of the environment or of the system, and tunes the
// collector until stop is called. It removes the property from settings, which may be nil, because no service knows it.
func limitMemory(ctx context.Context, settings map[string]string) (stop func(), err error) {
	limit, err := config.MemoryLimit(settings, os.Environ())
	if err != nil {
		return nil, err
	}
	delete(settings, config.MemoryProperty)
	if limit > 0 {
		memory.Process().SetLimit(limit)
	}

	// The limit must follow the heap until the stop is over.
	ctx, stop = context.WithCancel(context.WithoutCancel(ctx))
	go tuneMemory(ctx)
	return stop, nil
}

// runService runs a standalone service within the memory limit.
func runService(ctx context.Context, env *service.Env, out io.Writer, start service.Start) error {
	stop, err := limitMemory(ctx, env.Settings)
	if err != nil {
		return err
	}
	defer stop()

	systemd := supervised(env.Log)
	return service.Run(ctx, env, out, func(ctx context.Context, env *service.Env) (*service.Running, error) {
		running, err := start(ctx, env)
		if running != nil && err == nil {
			systemd.reportServing()
		}
		return running, err
	})
}
