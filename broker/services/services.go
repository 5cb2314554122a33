// SPDX-License-Identifier: Apache-2.0

// Package services gives an embedded broker everything that `gregor server` has.
//
//	b, err := broker.New(broker.Config{
//		Overrides: []string{"registry.enable=true", "connect.enable=true"},
//		Services:  services.All(builtin.Plugins()...),
//	})
package services

import (
	"gregor/broker"
	"gregor/connect"
	"gregor/internal/service/all"
	worker "gregor/internal/service/connect/server"
)

// All returns every optional part of `gregor server` as a value for [broker.Config.Services]: the
// schema registry, Connect with the given plugins, the gateway, the console, cloud stores and
// links. Each part is turned on by the same settings as in `gregor server`.
//
// Two things differ from that command: Connect runs all its tasks in this process, and the console
// shows the records of the coordinators' topics as bytes.
func All(plugins ...connect.Plugin) broker.Services {
	return all.Services(all.Options{Worker: func() worker.Options { return worker.Options{Plugins: plugins, Version: "dev"} }})
}
