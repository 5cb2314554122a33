// SPDX-License-Identifier: Apache-2.0

package server

import (
	"log/slog"
	"strings"

	"gregor/internal/broker/node/loggers"
	"gregor/internal/cli/command"
	"gregor/internal/client"
	"gregor/internal/config"
	"gregor/internal/service"
)

// loadServiceSettings reads --config and --override of a service that runs apart from the brokers.
func loadServiceSettings(file string, overrides []string) (service.Settings, error) {
	settings, err := client.Load(file)
	if err != nil {
		return nil, err
	}
	for _, pair := range overrides {
		name, value, ok := strings.Cut(pair, "=")
		if !ok {
			return nil, command.Usagef("--override needs name=value")
		}
		settings[strings.TrimSpace(name)] = value
	}
	return service.Settings(settings), config.ResolveProviders(settings)
}

// serviceLogger returns the logger of a service that runs without a broker.
func serviceLogger(e *command.Env) *slog.Logger {
	return loggers.New(logHandler(e), slog.LevelInfo).Logger(loggers.Root)
}
