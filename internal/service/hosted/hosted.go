// SPDX-License-Identifier: Apache-2.0

// Package hosted runs services in the process of a node, for `gregor server` and for embedded brokers alike.
package hosted

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"gregor/internal/broker/node/attached"
	"gregor/internal/broker/node/services"
	"gregor/internal/config"
	"gregor/internal/service"
	"gregor/internal/service/registry"
)

// Optional returns the services that run only with NAME.enable=true. The others decide by their own settings.
func Optional() []string { return []string{"registry", "connect", "gateway"} }

// Service is a service that can run beside the broker.
type Service struct {
	Name  string
	Start service.Start
}

// Registry returns the schema registry.
func Registry() Service { return Service{Name: "registry", Start: registry.Start} }

// List implements attached.Services. A node with any list checks the schemas of the topics that require it.
type List struct {
	// Services has each service after those that it calls.
	Services []Service
	// Implied are the settings that choosing this list implies.
	Implied []string
	// Prepare is called before the node starts. It may be nil.
	Prepare func(*services.Handle)
}

// Names implements attached.Services.
func (l List) Names() (names []string) {
	for _, s := range l.Services {
		names = append(names, s.Name)
	}
	return names
}

// Overrides implements attached.Services.
func (l List) Overrides() []string { return l.Implied }

// Attach implements attached.Services.
func (l List) Attach(node *services.Handle) attached.Set {
	newSet := func() *service.Set { return service.NewSet(node, node.Logger()) }
	schemas := registry.NewChecker(func() *service.Env { return newSet().Env("registry") })
	node.SetSchemaChecker(schemas)
	if l.Prepare != nil {
		l.Prepare(node)
	}
	return &set{node: node, list: l.Services, newSet: newSet, closeSchemas: sync.OnceFunc(schemas.Close)}
}

// set implements attached.Set.
type set struct {
	node *services.Handle
	list []Service
	// newSet may be called only when the node has started.
	newSet       func() *service.Set
	closeSchemas func()
	// running is nil until Start.
	running *service.Set
	started []attached.Service
}

func (s *set) Start(ctx context.Context) error {
	s.running = s.newSet()
	for _, one := range s.list {
		if err := s.startIfEnabled(ctx, one); err != nil {
			return &attached.StartError{Err: err}
		}
	}
	return nil
}

func (s *set) startIfEnabled(ctx context.Context, one Service) error {
	enabled, err := isEnabled(s.running.Env(one.Name))
	if err != nil || !enabled {
		return err
	}

	r, err := s.running.Start(ctx, one.Name, one.Start)
	if r != nil {
		s.started = append(s.started, attached.Service{Name: one.Name, URLs: r.URLs})
	}
	if r != nil && r.Describe != nil {
		s.node.AddDescription(r.Describe)
	}
	return err
}

func (s *set) Started() []attached.Service { return s.started }

func (s *set) Failed() <-chan error { return s.running.Failed() }

func (s *set) Stop(ctx context.Context) error {
	defer s.closeSchemas()
	if s.running == nil {
		return nil
	}

	ctx, cancel := context.WithTimeout(ctx, service.StopTimeout)
	defer cancel()
	return s.running.Stop(ctx)
}

func isEnabled(env *service.Env) (bool, error) {
	isBroker := env.Node.Settings().Broker().IsBroker
	if !slices.Contains(Optional(), env.Name) {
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
