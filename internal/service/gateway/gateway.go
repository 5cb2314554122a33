// SPDX-License-Identifier: Apache-2.0

// Package gateway runs the REST proxy and the collector in a process of their own. Beside a broker they are
// two services: proxy.Start and events.Start.
package gateway

import (
	"context"
	"errors"
	"strings"

	"gregor/internal/service"
	"gregor/internal/service/gateway/events"
	"gregor/internal/service/gateway/proxy"
)

// Start starts the REST proxy, unless listeners is none, and the collector if it has a listener.
func Start(ctx context.Context, env *service.Env) (*service.Running, error) {
	forProxy := *env
	forProxy.Settings = service.Settings{}
	forEvents := *env
	forEvents.Name = "events"
	forEvents.Settings = service.Settings{}
	for name, value := range env.Settings {
		if strings.HasPrefix(name, events.Prefix) {
			forEvents.Settings[name] = value
		} else {
			forProxy.Settings[name] = value
		}
	}
	collector, err := events.Start(ctx, &forEvents)
	if err != nil {
		return nil, err
	}
	switch onlyCollector := env.Settings.Text("listeners") == "none"; {
	case onlyCollector && collector != nil:
		return collector, nil
	case onlyCollector:
		return nil, errors.New("listeners=none needs " + events.Prefix + "listener")
	case collector == nil:
		return proxy.Start(ctx, &forProxy)
	}
	rest, err := proxy.Start(ctx, &forProxy)
	if err != nil {
		return nil, errors.Join(err, collector.Stop(ctx))
	}
	return &service.Running{
		URLs: append(rest.URLs, collector.URLs...),
		Stop: func(ctx context.Context) error { return errors.Join(collector.Stop(ctx), rest.Stop(ctx)) },
	}, nil
}
