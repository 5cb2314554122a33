// SPDX-License-Identifier: Apache-2.0

// Package broker runs Gregor inside a Go program: the same node that `gregor
// server` starts, with the same properties.
//
//	b, err := broker.New(broker.Config{Overrides: []string{"log.dirs=/var/lib/app/kafka"}})
//	...
//	err = b.Run(ctx) // serves until ctx ends, then stops cleanly
//
// Several brokers may run in one process; they share nothing.
package broker

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"time"

	"gregor/internal/broker/node"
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
}

// Broker is one node.
type Broker struct {
	node runner
	stop time.Duration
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
	c.Overrides = slices.Concat(c.Overrides, node.RuleOverrides(c.Rules))
	s, err := config.Load(config.Options{File: c.File, Environ: c.Environ, Overrides: c.Overrides, SingleNode: c.File == ""})
	if err != nil {
		return nil, err
	}
	if c.StopTimeout == 0 {
		c.StopTimeout = 30 * time.Second
	}
	return &Broker{node: node.New(node.Config{Settings: s, Log: c.Log, Rules: c.Rules}), stop: c.StopTimeout}, nil
}

// Run is Start, and Stop when ctx ends or the broker has failed.
func (b *Broker) Run(ctx context.Context) error {
	if err := b.Start(ctx); err != nil {
		return err
	}
	select {
	case <-ctx.Done():
	case <-b.node.Failed():
	}
	return errors.Join(b.node.Err(), b.Stop())
}

// Start starts the broker; when it returns nil, clients are served. ctx limits only the start.
func (b *Broker) Start(ctx context.Context) error { return b.node.Start(ctx) }

// Stop stops a started broker cleanly.
func (b *Broker) Stop() error {
	ctx, cancel := context.WithTimeout(context.Background(), b.stop)
	defer cancel()
	return b.node.Close(ctx)
}

// Failed is closed when the broker cannot continue; Err then returns the reason. Stop must still be
// called.
func (b *Broker) Failed() <-chan struct{} { return b.node.Failed() }

// Err returns why Failed was closed, nil before that.
func (b *Broker) Err() error { return b.node.Err() }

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
