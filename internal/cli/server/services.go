// SPDX-License-Identifier: Apache-2.0

package server

import (
	"slices"
	"strings"

	"gregor/broker"
	"gregor/internal/cli/command"
	"gregor/internal/service/all"
	worker "gregor/internal/service/connect/server"
	"gregor/internal/service/hosted"
)

// nodeServices returns all that can run beside the broker.
func nodeServices(e *command.Env) broker.Services {
	return all.Services(all.Options{
		Release: e.Version, Worker: func() worker.Options { return workerOptions(e) }, Console: consoleOptions(),
	})
}

// serviceOverrides converts --with to settings.
func serviceOverrides(with []string) (overrides []string, err error) {
	for _, name := range with {
		names := []string{strings.ToLower(strings.TrimSpace(name))}
		if names[0] == "all" {
			names = hosted.Optional()
		}
		for _, name := range names {
			if !slices.Contains(hosted.Optional(), name) {
				return nil, command.Usagef("--with %q: expected %s or all", name, strings.Join(hosted.Optional(), ", "))
			}
			overrides = append(overrides, name+".enable=true")
		}
	}
	return overrides, nil
}
