// SPDX-License-Identifier: Apache-2.0

package task

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math"

	"gregor/connect"
)

// This file, Reject and TopicID are the attempt's implementation of connect.Task.

func (a *attempt) ID() string                   { return a.handle.spec.id() }
func (a *attempt) Connector() string            { return a.name() }
func (a *attempt) Log() *slog.Logger            { return a.log }
func (a *attempt) Budget() int                  { return int(min(a.memory.hardLimit(), math.MaxInt)) }
func (a *attempt) Reserve(n int) bool           { return a.memory.reserve(int64(n)) }
func (a *attempt) Release(n int)                { a.memory.release(&a.memory.reserved, int64(n)) }
func (a *attempt) Count(metric string, n int64) { a.stats.addCustom(metric, n) }
func (a *attempt) Waiting(reason string)        { a.waits.set(waitConnector, reason) }

var errNoPositions = errors.New("a sink has no source offsets")

func (a *attempt) Offset(_ context.Context, partition map[string]any) (map[string]any, error) {
	if a.positions == nil {
		return nil, errNoPositions
	}
	return a.positions.Offset(partition)
}

func (a *attempt) Offsets(context.Context) ([]connect.Position, error) {
	if a.positions == nil {
		return nil, errNoPositions
	}
	return a.positions.Positions()
}

func (a *attempt) Go(name string, f func(context.Context) error) {
	a.goroutines.Go(func() {
		if err := recovered(func() error { return f(a.opened) }); err != nil && a.opened.Err() == nil {
			a.fail(fmt.Errorf("%s: %w", name, err))
		}
	})
}
