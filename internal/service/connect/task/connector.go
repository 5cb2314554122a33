// SPDX-License-Identifier: Apache-2.0

package task

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"sync"
	"time"

	"gregor/connect"
	"gregor/internal/base/wait"
)

// ConnectorSpec describes a connector to run.
type ConnectorSpec struct {
	Name   string
	Config map[string]string
	Paused bool

	// OnPlan gets the configuration of each task, without resolved secrets. It is repeated after an error.
	OnPlan   func(ctx context.Context, tasks []map[string]string) error
	OnStatus func(Status)
}

// StartConnector starts the part of a connector that plans its tasks.
func (rt *Runtime) StartConnector(spec ConnectorSpec) *Handle {
	h := rt.newHandle(Spec{Connector: spec.Name, Index: -1, Config: spec.Config, Paused: spec.Paused, OnStatus: spec.OnStatus},
		rt.options.Log.With("connector", spec.Name))
	var warned sync.Once
	go h.supervise(func(a *attempt) error {
		warned.Do(a.warnAboutSettings)
		if err := a.retry(a.stopping, -1, func() error { return a.recordBehaviour(a.stopping) }); err != nil {
			return fmt.Errorf("recording the version of behaviour: %w", err)
		}

		connector := a.newConnector()
		return a.whileRunning(func(running context.Context) error {
			var err error
			for err == nil && running.Err() == nil {
				err = a.planAndWatch(running, connector, spec)
			}
			if running.Err() == nil {
				return err
			}
			return nil
		})
	})
	return h
}

func (a *attempt) planAndWatch(ctx context.Context, connector connect.Planner, spec ConnectorSpec) error {
	tasks, err := a.plan(ctx, connector)
	if err != nil {
		return err
	}
	if err := a.retry(ctx, -1, func() error { return connect.Retriable(spec.OnPlan(ctx, tasks)) }); err != nil {
		return err
	}
	a.endProbation()
	watcher, ok := connector.(connect.Watcher)
	if !ok {
		<-ctx.Done()
		return nil
	}
	_ = wait.Sleep(ctx, 100*time.Millisecond) // A Watch that returns at once must not spin.
	return a.retry(ctx, -1, func() error { return watcher.Watch(ctx, maps.Clone(a.config)) })
}

func (a *attempt) plan(ctx context.Context, connector connect.Planner) ([]map[string]string, error) {
	var planned []connect.Config
	limit := a.config.Int("tasks.max")
	if err := a.call("Plan", func() (err error) {
		planned, err = connector.Plan(ctx, maps.Clone(a.config), limit)
		return err
	}); err != nil {
		return nil, err
	}
	if len(planned) > limit && a.config.Bool("tasks.max.enforce") {
		return nil, connect.InvalidSetting("tasks.max", "the connector planned %d tasks, more than %d", len(planned), limit)
	}
	tasks := make([]map[string]string, len(planned))
	for i, c := range planned {
		tasks[i] = a.raw.With("task.class", cmp.Or(a.class.Task, a.plugin.Name))
		for name, value := range c {
			if given, ok := a.config[name]; !ok || value != given {
				tasks[i][name] = a.secrets.Restore(value)
			}
		}
	}
	return tasks, nil
}
