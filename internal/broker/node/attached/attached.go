// SPDX-License-Identifier: Apache-2.0

// Package attached is the contract between a node and the services in its process. The services are passed in, so that
// a program which does not ask for them does not link them.
package attached

import (
	"context"
	"fmt"
	"slices"

	"gregor/internal/broker/node/services"
	"gregor/internal/config"
)

// Services are the services that a program has linked. One value can be attached to several nodes.
type Services interface {
	// Names are the services that it can run.
	Names() []string
	// Overrides are the settings that choosing it implies. Those of the user win over them.
	Overrides() []string
	// Attach is called before the node starts.
	Attach(*services.Handle) Set
}

// Set has the services of one node.
//
// Start is called once, after the node has started. Stop is called before the node stops, and also if a start has failed.
type Set interface {
	// Start starts the services that the settings enable. Its errors are of type *StartError.
	Start(context.Context) error
	// Started lists them in the order of their start.
	Started() []Service
	// Failed delivers the reason why a service cannot continue.
	Failed() <-chan error
	// Stop lets work in progress finish until ctx ends, or for the services' own timeout.
	Stop(ctx context.Context) error
}

// Service is a started service.
type Service struct {
	Name string
	URLs []string
}

// StartError tells the failed start of a service from that of its node.
type StartError struct{ Err error }

func (e *StartError) Error() string { return e.Err.Error() }
func (e *StartError) Unwrap() error { return e.Err }

// URL returns the first address of a service, or "" if it does not run.
func URL(set Set, name string) string {
	for _, s := range set.Started() {
		if s.Name == name && len(s.URLs) > 0 {
			return s.URLs[0]
		}
	}
	return ""
}

// OrNone returns s, or for nil a value without any service.
func OrNone(s Services) Services {
	if s == nil {
		return none{}
	}
	return s
}

type none struct{}

func (none) Names() []string             { return nil }
func (none) Overrides() []string         { return nil }
func (none) Attach(*services.Handle) Set { return none{} }
func (none) Start(context.Context) error { return nil }
func (none) Started() []Service          { return nil }
func (none) Failed() <-chan error        { return nil }
func (none) Stop(context.Context) error  { return nil }

// Start starts the services of a started node, and warns of the settings of those that the program has not linked.
func Start(ctx context.Context, linked Services, set Set, node *services.Handle) error {
	for _, warning := range unlinked(node.Settings(), linked.Names()) {
		node.Logger().Warn("configuration", "warning", warning)
	}
	return set.Start(ctx)
}

// unlinked returns a warning for each service that has settings and is not among the linked ones.
func unlinked(s *config.Settings, linked []string) (warnings []string) {
	for _, name := range config.ServiceNames() {
		settings := s.Service(name)
		isOnlyOff := len(settings) == 1 && (settings["enable"] == "false" || settings["gregor."+name+".enable"] == "false")
		if len(settings) == 0 || isOnlyOff || slices.Contains(linked, name) {
			continue
		}

		from := "broker/services"
		if name == "registry" {
			from = "broker/registry or broker/services"
		}
		warnings = append(warnings, fmt.Sprintf("the settings of the service %q have no effect, because this program has not "+
			"linked it. Give the broker the Services of package %s", name, from))
	}
	return warnings
}
