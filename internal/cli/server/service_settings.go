// SPDX-License-Identifier: Apache-2.0

package server

import (
	"strings"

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
