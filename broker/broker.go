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

// Config holds the settings of a [Broker], for [New]. Without a File, the defaults describe a
// single node for this machine, like `gregor server` without arguments.
type Config struct {
	// File is the path of a server.properties file. If File is empty, no file is read.
	File string
	// Environ holds environment variables as NAME=value pairs, in the format of os.Environ. Only
	// GREGOR_* variables are used, and the JAAS file in KAFKA_OPTS if a SASL listener lacks a login
	// that it needs. If Environ is nil, no variables set properties.
	Environ []string
	// Overrides holds broker properties as key=value pairs, which take precedence over
	// [Config.File] and [Config.Environ].
	Overrides []string
	// Log receives the broker's log records at the levels that gregor.log.level selects. If Log is
	// nil, the records are discarded. The handler is called on the goroutines that serve clients,
	// so the handler must not wait for a pipe or a network.
	Log slog.Handler
	// StopTimeout limits how long [Broker.Stop] and the end of [Broker.Run] wait for requests in
	// flight. The default is 30 seconds.
	StopTimeout time.Duration
	// Rules replace the built-in rules for principals, authorization, policies and quotas with your
	// own code.
	Rules Rules
	// Services are the services that run beside the broker. By default there are none. Package
	// broker/registry provides the schema registry, and package broker/services provides all
	// services of `gregor server`.
	Services Services
}

// Services is a set of optional parts of `gregor server`, such as the schema registry, for
// [Config.Services]. Get a set from package broker/registry or broker/services. A program links
// only the services that it imports. The methods of Services are for the broker's own use, and may
// change with any release.
type Services = attached.Services

// Broker is one Gregor node that runs inside this process. Create a broker with [New], and then
// call either [Broker.Run], or [Broker.Start] and [Broker.Stop].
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

// New reads and validates the configuration, and returns a broker that is not started yet. An error
// names all problems of the configuration. No file is created or changed before [Broker.Start].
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

// Run starts the broker, serves clients until ctx ends or the broker fails, and then stops the
// broker. The result is nil after a clean stop.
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

// Start starts the broker and its services, and returns nil once clients are being served. ctx
// limits only the start: the broker runs until [Broker.Stop] is called.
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

// Stop shuts a started broker and its services down cleanly. [Config.StopTimeout] limits the wait
// for the broker's requests in flight.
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

// Failed returns a channel that is closed when the broker or one of its services cannot continue.
// [Broker.Err] then returns the reason, and you must still call [Broker.Stop].
func (b *Broker) Failed() <-chan struct{} {
	if b.hasServices() {
		return b.failed
	}
	return b.node.Failed()
}

// Err returns the reason why the broker or one of its services cannot continue, or nil if nothing
// has failed. Use [Broker.Failed] to wait for a failure.
func (b *Broker) Err() error {
	select {
	case <-b.failed:
		return errors.Join(b.serviceErr, b.node.Err())
	default:
		return b.node.Err()
	}
}

// URL returns the first URL of the named service, such as "registry", on a started broker. The
// result is empty if the service is not running.
func (b *Broker) URL(service string) string { return attached.URL(b.services, service) }

// StartedServices returns the services that run beside a started broker, in the order of their start.
func (b *Broker) StartedServices() []StartedService { return b.services.Started() }

// StartedService describes a running service by the fields Name and URLs. [Broker.StartedServices]
// lists these services.
type StartedService = attached.Service

// Addr returns the address of a started broker's first listener, as host:port.
func (b *Broker) Addr() string { return b.node.Addr("") }

// Listening returns the addresses to which the broker's listeners are bound, as NAME://host:port.
func (b *Broker) Listening() []string { return b.node.Listening() }

// Advertised returns the addresses to which the broker tells clients to connect, as
// NAME://host:port.
func (b *Broker) Advertised() []string {
	var out []string
	for _, e := range b.node.Advertised() {
		out = append(out, e.String())
	}
	return out
}

// HTTPAddr returns the address that serves metrics and health checks. The result is empty if that
// listener is turned off.
func (b *Broker) HTTPAddr() string { return b.node.HTTPAddr() }

// Dirs returns the log directories, in which the broker stores its data.
func (b *Broker) Dirs() []string { return b.node.Dirs() }

// Services returns the internal interface through which Connect, the schema registry, the gateway
// and the console use a started broker. The methods of the result may change with any release.
func (b *Broker) Services() *node.Services { return b.node.Services() }
