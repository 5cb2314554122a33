// SPDX-License-Identifier: Apache-2.0

package java

import (
	"context"
	"errors"
	"io"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/connect"
	"gregor/internal/client"
	"gregor/internal/client/bounded"
	"gregor/internal/client/keepoffsets"
	"gregor/internal/service/connect/herder"
	"gregor/internal/service/connect/secret"
	"gregor/internal/service/connect/task"
)

// This file keeps the offsets of Java sinks from expiring, also while no child runs.

func (r *Runtime) sinks(ctx context.Context) herder.Sinks {
	sinks := herder.Sinks{}
	for name, c := range r.Connectors(ctx) {
		if c.Unknown == nil && herder.IsSink(c.Type, c.Config) {
			sinks[name] = c.Config
		}
	}
	return sinks
}

// keepOffsets is a herder.KeepFunc. It first tries the worker's own login, because that of the sink may need Java code.
func (r *Runtime) keepOffsets(ctx context.Context, name string, config map[string]string) (time.Duration, error) {
	login, loginErr := r.login()
	worker, err := workerProperties(r.settings, login)
	if err != nil {
		return 0, err
	}
	resolved, secrets, _ := secret.Resolve(config, r.settings, nil, connect.Access{}) // Only the consumer's properties matter here.
	consumer := client.Properties{"group.id": "connect-" + name}.Merge(worker.Prefixed("consumer."))
	consumer = consumer.Merge(resolved.Prefixed("consumer.override."))
	group, err := task.SinkGroup(consumer)
	if err != nil {
		return 0, err
	}

	if consumer["bootstrap.servers"] == login["bootstrap.servers"] {
		interval, err := r.herder.KeepOffsetsOf(ctx, group)
		if !errors.Is(err, kerr.GroupAuthorizationFailed) {
			return interval, secrets.HideError(err)
		}
	}
	if loginErr != nil {
		return 0, loginErr
	}
	interval, err := r.keepOffsetsAs(ctx, loginPart(consumer), group)
	return interval, secrets.HideError(err)
}

func (r *Runtime) keepOffsetsAs(ctx context.Context, login client.Properties, group string) (time.Duration, error) {
	// The login may name any file and any host, as Java code may.
	if err := r.checkAllowed(); err != nil {
		return 0, err
	}
	options, err := login.Options(io.Discard)
	if err != nil {
		return 0, err
	}
	cl, err := bounded.NewClient(options...)
	if err != nil {
		return 0, err
	}
	defer cl.Close()
	return keepoffsets.Ask(ctx, cl, group)
}
