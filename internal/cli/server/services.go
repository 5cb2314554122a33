// SPDX-License-Identifier: Apache-2.0

package server

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"gregor/internal/cli/command"
	"gregor/internal/config"
	"gregor/internal/service"
	"gregor/internal/service/gateway/events"
	"gregor/internal/service/gateway/proxy"
	"gregor/internal/service/registry"
)

// namedService is a service that can run beside the broker.
type namedService struct {
	name  string
	start service.Start
}

// nodeServices lists them, each after those that it calls.
func nodeServices(e *command.Env) []namedService {
	startWorker := func(ctx context.Context, env *service.Env) (*service.Running, error) {
		return workerOptions(e).Start(ctx, env) // A node without Connect does not build the plugins.
	}
	return []namedService{
		{"registry", registry.Start},
		{"connect", startWorker},
		{"gateway", proxy.Start},
		{"events", events.Start},
		{"console", consoleOptions().Start},
	}
}

// optionalServices run with --with NAME or NAME.enable=true. The others decide by their own settings.
var optionalServices = []string{"registry", "connect", "gateway"}

// serviceOverrides converts --with to settings.
func serviceOverrides(with []string) (overrides []string, err error) {
	for _, name := range with {
		names := []string{strings.ToLower(strings.TrimSpace(name))}
		if names[0] == "all" {
			names = optionalServices
		}
		for _, name := range names {
			if !slices.Contains(optionalServices, name) {
				return nil, command.Usagef("--with %q: expected %s or all", name, strings.Join(optionalServices, ", "))
			}
			overrides = append(overrides, name+".enable=true")
		}
	}
	return overrides, nil
}

// startServices starts those that are enabled, and returns a line with the addresses of each.
func startServices(ctx context.Context, e *command.Env, set *service.Set) (lines []string, err error) {
	for _, s := range nodeServices(e) {
		enabled, err := serviceEnabled(set.Env(s.name))
		if err != nil {
			return nil, err
		}
		if !enabled {
			continue
		}
		r, err := set.Start(ctx, s.name, s.start)
		if err != nil {
			return nil, err
		}
		if r != nil {
			lines = append(lines, fmt.Sprintf("  %-14s %s", s.name, strings.Join(r.URLs, ", ")))
		}
	}
	return lines, nil
}

func serviceEnabled(env *service.Env) (bool, error) {
	isBroker := env.Node.Settings().Broker().IsBroker
	if !slices.Contains(optionalServices, env.Name) {
		return isBroker, nil
	}
	// An error must have the name as the operator has written it.
	name := env.SettingName("enable")
	values, err := service.Properties{{Name: name, Type: config.Boolean}}.Read(service.Settings{name: env.Settings["enable"]})
	if err != nil {
		return false, err
	}
	enable := values.Bool(name)
	switch {
	case enable && !isBroker:
		return false, errors.New(env.Name + " runs only on a node with broker in process.roles")
	case env.Settings.Text("enable") == "" && len(env.Settings) > len(env.Settings.Below("gregor.")):
		env.Log.Warn("configuration", "warning", fmt.Sprintf("%s.* has no effect without --with %[1]s or %[1]s.enable=true", env.Name))
	}
	return enable, nil
}

func stopServices(set *service.Set) error {
	ctx, cancel := context.WithTimeout(context.Background(), service.StopTimeout)
	defer cancel()
	return set.Stop(ctx)
}
