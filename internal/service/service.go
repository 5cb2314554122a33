// SPDX-License-Identifier: Apache-2.0

// Package service connects Connect, the schema registry, the gateway and the console with their cluster.
// A service is a Start function. It gets an Env, which works alike in the process of a broker (Set) and
// in a process of its own (Standalone).
package service

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/config"
	"gregor/internal/diagnose/activity"
	"gregor/internal/security/acl"
)

// Start starts a service; ctx limits only the start. It does not wait for topics or other nodes. A service
// that is switched off returns nil, nil.
type Start func(ctx context.Context, env *Env) (*Running, error)

// Running is a started service.
type Running struct {
	URLs []string
	// Handler serves the other services of the process; may be nil.
	Handler http.Handler
	// Stop lets work in progress finish until ctx ends.
	Stop func(ctx context.Context) error
	// Failed delivers the reason why the service cannot continue; may be nil.
	Failed <-chan error
	// Describe is set by a service that keeps its state in topics. It does not block.
	Describe func() activity.Service
}

// Cluster is a cluster as a service uses it.
type Cluster interface {
	// ClientOptions returns the options of a client to which every broker applies the ACLs and quotas of p.
	ClientOptions(p Identity) ([]kgo.Opt, error)
	// LoginRequired tells whether the clients of the cluster log in.
	LoginRequired() bool
	// Login checks credentials. Any error but ErrLogin means that they cannot be checked now.
	Login(ctx context.Context, c Credentials) (Identity, error)
	// May tells whether the ACLs allow p an operation on the cluster, a topic or a group.
	May(ctx context.Context, p Identity, t acl.ResourceType, op acl.Operation, name string) (bool, error)
}

// Env is the environment of one service.
type Env struct {
	Cluster
	Name     string
	Settings Settings
	Log      *slog.Logger
	Metrics  prometheus.Registerer
	// Node is the broker in this process, nil if there is none.
	Node Node
	// Files are those that the settings of a service in a process of its own name, with the file of these settings.
	Files config.Files

	set *Set // nil: there are no siblings
}

// Self is the service itself. Beside a broker it has all rights. A standalone service has those of
// its client properties.
func (e *Env) Self() Identity {
	return Identity{Principal: acl.ServicePrefix + e.Name, Host: "127.0.0.1"}
}

// SettingName returns the name by which the operator sets one of Settings.
func (e *Env) SettingName(name string) string {
	if e.Node == nil || strings.HasPrefix(name, "gregor."+e.Name+".") {
		return name
	}
	return e.Name + "." + name
}

// StopTimeout is how long services may take to stop.
const StopTimeout = 30 * time.Second

// Run starts a service, prints where it listens, and stops it when ctx ends or the service fails.
func Run(ctx context.Context, env *Env, out io.Writer, start Start) error {
	r, err := start(ctx, env)
	if r == nil || err != nil {
		return err
	}
	fmt.Fprintf(out, "%s listens on %s\n", env.Name, strings.Join(r.URLs, ", "))
	select {
	case <-ctx.Done():
		fmt.Fprintln(out, "stopping")
	case err = <-r.Failed:
	}
	stopping, cancel := context.WithTimeout(context.WithoutCancel(ctx), StopTimeout)
	defer cancel()
	return errors.Join(err, r.Stop(stopping))
}
