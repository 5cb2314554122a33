// SPDX-License-Identifier: Apache-2.0

// Package registry starts the schema registry, and the broker's checks of records against it.
package registry

import (
	"context"
	"errors"

	"github.com/prometheus/client_golang/prometheus"

	"gregor/internal/diagnose/activity"
	"gregor/internal/security/acl"
	"gregor/internal/service"
	"gregor/internal/service/httpd"
	"gregor/internal/service/registry/rest"
	"gregor/internal/service/registry/store"
)

// Start implements service.Start.
func Start(_ context.Context, env *service.Env) (*service.Running, error) {
	settings, err := readSettings(env)
	if err != nil {
		return nil, err
	}
	if settings.store.Client, err = env.ClientOptions(env.Self()); err != nil {
		return nil, err
	}
	server, err := httpd.Listen(env, httpd.Options{Default: "http://127.0.0.1:8081", ContentTypes: []string{"application/octet-stream"}})
	if err != nil {
		return nil, err
	}
	settings.membership.URL = server.Advertised()
	s, err := store.Open(settings.store, settings.membership)
	if err != nil {
		return nil, errors.Join(err, server.Close(context.Background()))
	}
	handler := &rest.Handler{
		Store: s, Peers: server.Client(), Group: settings.membership.Group, FixedMode: settings.fixedMode,
		May: func(ctx context.Context, t acl.ResourceType, op acl.Operation, name string) (bool, error) {
			return env.May(ctx, service.IdentityOf(ctx), t, op, name)
		},
	}
	server.Serve(server.Audited(handler, rest.Describe))
	gauge := writerGauge(s)
	// Registering fails only for a second registry in the process.
	_ = env.Metrics.Register(gauge)
	stop := func(ctx context.Context) error {
		env.Metrics.Unregister(gauge)
		defer s.Close()
		return server.Close(ctx)
	}
	describe := func() activity.Service {
		return activity.Service{
			Name: activity.RegistryService, Group: settings.membership.Group, Problem: s.Problem(),
			Topics: []string{settings.store.Topic}, OrderedTopic: settings.store.Topic,
		}
	}
	return &service.Running{URLs: server.URLs(), Handler: server.Handler(), Stop: stop, Describe: describe}, nil
}

func writerGauge(s *store.Store) prometheus.Collector {
	options := prometheus.GaugeOpts{Name: "gregor_registry_writer", Help: "1 if this schema registry is the elected writer."}
	return prometheus.NewGaugeFunc(options, func() float64 {
		if s.IsWriter() {
			return 1
		}
		return 0
	})
}
