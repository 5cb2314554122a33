// SPDX-License-Identifier: Apache-2.0

// Package all lists everything that `gregor server` adds to a node. Package broker/services gives the same to an embedded one.
package all

import (
	"context"

	"gregor/internal/broker/node/services"
	"gregor/internal/cloudstore"
	"gregor/internal/service"
	worker "gregor/internal/service/connect/server"
	"gregor/internal/service/console"
	"gregor/internal/service/gateway/events"
	"gregor/internal/service/gateway/proxy"
	"gregor/internal/service/hosted"
	"gregor/internal/service/linksource"
)

// Options are what differs between programs.
type Options struct {
	// Release is the version of the program. It is empty for an embedded broker.
	Release string
	// Worker is called only if Connect runs, so that other nodes do not build the plugins.
	Worker  func() worker.Options
	Console console.Options
}

// Services returns the services, the clients of cloud stores, and the client for the sources of links.
func Services(o Options) hosted.List {
	startWorker := func(ctx context.Context, env *service.Env) (*service.Running, error) {
		return o.Worker().Start(ctx, env)
	}
	return hosted.List{
		Services: []hosted.Service{
			hosted.Registry(),
			{Name: "connect", Start: startWorker},
			{Name: "gateway", Start: proxy.Start},
			{Name: "events", Start: events.Start},
			{Name: "console", Start: o.Console.Start},
		},
		Prepare: func(node *services.Handle) {
			node.SetLinkSources(linksource.Open)
			node.SetRelease(o.Release)
			node.SetS3(cloudstore.Open)
		},
	}
}
