// SPDX-License-Identifier: Apache-2.0

// Package broker runs Gregor inside a Go program: the same node that `gregor
// server` starts, with the same properties.
//
//	b, err := broker.New(broker.Config{Overrides: []string{"log.dirs=/var/lib/app/kafka"}})
//	...
//	err = b.Run(ctx) // serves until ctx ends, then stops cleanly
//
// The schema registry, Connect, the gateway, the console, cloud stores and links are linked only if
// [Config.Services] asks for them. Settings of a service that is not linked get a warning.
//
// Several brokers may run in one process; they share nothing.
package broker

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync"
	"time"

	"gregor/internal/broker/node"
	"gregor/internal/broker/node/attached"
	"gregor/internal/config"
)

// Config is the configuration of a Broker. Without a File it is one node for this machine, as
// `gregor server` without arguments.
type Config struct {
	// File is a server.properties, "" for none.
	File string
	// Environ has NAME=value pairs, as os.Environ returns them; only GREGOR_* are used. nil is
	// none.
	Environ []string
	// Overrides has key=value pairs that override file and environment.
	Overrides []string
	// Log gets the broker's log records of every level; gregor.log.level selects them. nil discards
	// them. It is called on the goroutines that serve clients, so it must not wait for a pipe or a network.
	Log slog.Handler
	// StopTimeout bounds how long Run waits at the end for requests in flight;
	// 0 means 30 s.
	StopTimeout time.Duration
	// Rules replace built-in rules of security and quotas.
	Rules Rules
	// Services run beside the broker. Package broker/registry has the schema registry, and package broker/services
	// has all that `gregor server` has. nil is none.
	Services Services
}

// Services are the parts of `gregor server` that a program links only if it asks for them. Its methods are for the broker,
// and may change with any release.
type Services = attached.Services

// Broker is one node.
type Broker struct {
	node runner
	stop time.Duration

	linked   Services
	services attached.Set
	// failed is closed when the node or a service has failed. If a service has, serviceErr is set before.
	failed     chan struct{}
	serviceErr error
	// stopping is closed by the first Stop, and ends the goroutine that watches for failures.
	stopping chan struct{}
	stopOnce sync.Once
}

// runner is a *node.Node. Go compiles the methods of generic types again in every package that can reach them through
// fields and results, but not through an interface. So this one shortens the build of each package that imports broker.
type runner interface {
	Start(context.Context) error
	Close(context.Context) error
	Failed() <-chan struct{}
	Err() error
	Addr(listener string) string
	Listening() []string
	Advertised() []config.Endpoint
	HTTPAddr() string
	Dirs() []string
	Services() *node.Services
}

// New reads the configuration; its error names all problems. It does not touch any file before
// Start.
func New(c Config) (*Broker, error) {
	linked := attached.OrNone(c.Services)
	c.Overrides = slices.Concat(linked.Overrides(), c.Overrides, node.RuleOverrides(c.Rules))
	s, err := config.Load(config.Options{File: c.File, Environ: c.Environ, Overrides: c.Overrides, SingleNode: c.File == ""})
	if err != nil {
		return nil, err
	}
	if c.StopTimeout == 0 {
		c.StopTimeout = 30 * time.Second
	}

	n := node.New(node.Config{Settings: s, Log: c.Log, Rules: c.Rules})
	return &Broker{
		node: n, stop: c.StopTimeout, linked: linked, services: linked.Attach(n.Services()),
		failed: make(chan struct{}), stopping: make(chan struct{}),
	}, nil
}

// Run is Start, and Stop when ctx ends or the broker has failed.
func (b *Broker) Run(ctx context.Context) error {
	if err := b.Start(ctx); err != nil {
		return err
	}
	select {
	case <-ctx.Done():
	case <-b.Failed():
	}
	return errors.Join(b.Err(), b.Stop())
}

// Start starts the broker; when it returns nil, clients are served. ctx limits only the start.
func (b *Broker) Start(ctx context.Context) error {
	if err := b.node.Start(ctx); err != nil {
		_ = b.services.Stop(ctx) // None has started, so this only releases what Attach has made.
		return err
	}
	if err := attached.Start(ctx, b.linked, b.services, b.node.Services()); err != nil {
		return errors.Join(err, b.Stop())
	}

	if b.hasServices() {
		go b.watch()
	}
	return nil
}

func (b *Broker) hasServices() bool { return len(b.linked.Names()) > 0 }

func (b *Broker) watch() {
	select {
	case <-b.stopping:
		return
	case <-b.node.Failed():
	case b.serviceErr = <-b.services.Failed():
	}
	close(b.failed)
}

// Stop stops a started broker cleanly.
func (b *Broker) Stop() error {
	b.stopOnce.Do(func() { close(b.stopping) })
	if err := b.services.Stop(context.Background()); err != nil {
		return errors.Join(err, b.stopNode())
	}
	return b.stopNode()
}

func (b *Broker) stopNode() error {
	ctx, cancel := context.WithTimeout(context.Background(), b.stop)
	defer cancel()
	return b.node.Close(ctx)
}

// Failed is closed when the broker or one of its services cannot continue; Err then returns the reason. Stop must
// still be called.
func (b *Broker) Failed() <-chan struct{} {
	if b.hasServices() {
		return b.failed
	}
	return b.node.Failed()
}

// Err returns why Failed was closed, nil before that.
func (b *Broker) Err() error {
	select {
	case <-b.failed:
		return errors.Join(b.serviceErr, b.node.Err())
	default:
		return b.node.Err()
	}
}

// URL returns the first address of a service of a started broker, such as "registry", or "" if that does not run.
func (b *Broker) URL(service string) string { return attached.URL(b.services, service) }

// StartedServices returns the services that run beside a started broker, in the order of their start.
func (b *Broker) StartedServices() []StartedService { return b.services.Started() }

// StartedService has the Name and the URLs of a service.
type StartedService = attached.Service

// Addr is the address of the first listener, as host:port.
func (b *Broker) Addr() string { return b.node.Addr("") }

// Listening returns all bound addresses, as NAME://host:port.
func (b *Broker) Listening() []string { return b.node.Listening() }

// Advertised returns the addresses that clients get, as NAME://host:port.
func (b *Broker) Advertised() []string {
	var out []string
	for _, e := range b.node.Advertised() {
		out = append(out, e.String())
	}
	return out
}

// HTTPAddr is the address of metrics and health checks, "" if they are off.
func (b *Broker) HTTPAddr() string { return b.node.HTTPAddr() }

// Dirs returns the log directories.
func (b *Broker) Dirs() []string { return b.node.Dirs() }

// Services is how Connect, the schema registry, the gateway and the console of `gregor server` use a
// started broker. Its methods may change with any release.
func (b *Broker) Services() *node.Services { return b.node.Services() }
