// SPDX-License-Identifier: Apache-2.0

package task

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"gregor/connect"
	"gregor/internal/service/connect/offsets"
	"gregor/internal/service/connect/position"
	"gregor/internal/service/connect/secret"
)

// ErrInvalidOffsets is wrapped by the errors for offsets that are malformed or that the connector refuses.
var ErrInvalidOffsets = errors.New("invalid offsets")

// withConnector serves a request about a connector. Clients opened with f's context are closed afterwards.
// A connector of an unknown class, or with wrong settings, has offsets all the same.
func (rt *Runtime) withConnector(
	ctx context.Context, name string, properties connect.Config, f func(context.Context, *configured) error,
) error {
	c, _ := rt.configure(properties.With("name", name))
	if c.config == nil {
		var err error
		if c.config, c.secrets, err = secret.Resolve(c.raw, c.rt.worker, nil, c.rt.access); err != nil {
			return c.secrets.HideError(err)
		}
	}
	if err := c.checkOverrides(); err != nil {
		return c.secrets.HideError(err)
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	return c.secrets.HideError(recovered(func() error { return f(ctx, c) }))
}

// connectorOffsets are the offsets of a source or a sink, as the REST API sees them (KIP-875).
type connectorOffsets interface {
	Positions() ([]connect.Position, error)
	Deletions() []connect.Position
	alter(ctx context.Context, positions []connect.Position) error
}

func (rt *Runtime) withOffsets(
	ctx context.Context, name string, properties connect.Config, f func(*configured, connectorOffsets) error,
) error {
	return rt.withConnector(ctx, name, properties, func(ctx context.Context, c *configured) error {
		load := loadSourceOffsets
		if c.isSink() || (!isConnector(c.plugin) && (c.config.Has("topics") || c.config.Has("topics.regex"))) {
			load = loadSinkOffsets
		}
		loaded, err := load(ctx, c)
		if err != nil {
			return err
		}
		return f(c, loaded)
	})
}

// Offsets returns a connector's committed offsets.
func (rt *Runtime) Offsets(ctx context.Context, name string, properties map[string]string) (positions []connect.Position, err error) {
	err = rt.withOffsets(ctx, name, properties, func(_ *configured, o connectorOffsets) (err error) {
		positions, err = o.Positions()
		return err
	})
	return positions, err
}

// AlterOffsets changes some offsets of a stopped connector.
func (rt *Runtime) AlterOffsets(ctx context.Context, name string, properties map[string]string, positions []connect.Position) error {
	return rt.withOffsets(ctx, name, properties, func(c *configured, o connectorOffsets) error { return c.alterOffsets(ctx, o, positions) })
}

// ResetOffsets deletes all offsets of a stopped connector.
func (rt *Runtime) ResetOffsets(ctx context.Context, name string, properties map[string]string) error {
	return rt.withOffsets(ctx, name, properties, func(c *configured, o connectorOffsets) error {
		return c.alterOffsets(ctx, o, o.Deletions())
	})
}

func (c *configured) alterOffsets(ctx context.Context, o connectorOffsets, positions []connect.Position) error {
	positions = slices.Clone(positions)
	var err error
	for i := range positions {
		err = cmp.Or(err, normalize(&positions[i].Partition), normalize(&positions[i].Offset))
	}
	if err == nil && isConnector(c.plugin) {
		if validator, ok := c.newConnector().(connect.OffsetValidator); ok {
			err = validator.ValidateOffsets(c.config, positions)
		}
	}
	if err != nil {
		return fmt.Errorf("%w: %w", ErrInvalidOffsets, err)
	}

	positions, err = c.amendOffsets(ctx, o, positions)
	if err != nil {
		return err
	}
	return o.alter(ctx, positions)
}

// normalize gives the fields the types that they have when they are read from a store.
func normalize(fields *map[string]any) error {
	b, err := position.Encode(*fields)
	if err == nil {
		*fields, err = position.Decode(b)
	}
	return err
}

type sourceOffsets struct{ *offsets.View }

func loadSourceOffsets(ctx context.Context, c *configured) (connectorOffsets, error) {
	store, err := c.offsetStore(ctx)
	if err != nil {
		return nil, err
	}
	view, err := offsets.Load(ctx, store, c.name())
	return sourceOffsets{view}, err
}

func (o sourceOffsets) alter(ctx context.Context, positions []connect.Position) error {
	changes := offsets.Changes{}
	for _, p := range positions {
		if err := o.Stage(changes, p); err != nil {
			return err
		}
	}
	return o.Commit(ctx, changes)
}
