// SPDX-License-Identifier: Apache-2.0

package task

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"gregor/connect"
)

// Local is one connector with all its tasks in this runtime, without a herder.
type Local struct {
	rt        *Runtime
	config    connect.Config
	onStatus  func(id string, s Status)
	connector *Handle
	plan      []map[string]string // owned by the connector's goroutine
	tasks     atomic.Pointer[[]*Handle]
}

// StartLocal validates a connector and starts it, with the version b unless it names one.
// onStatus is called concurrently for the connector and its tasks.
func (rt *Runtime) StartLocal(properties map[string]string, b connect.Behaviour, onStatus func(id string, s Status)) (*Local, error) {
	if !connect.Config(properties).Has(connect.BehaviourProperty) {
		properties = connect.Config(properties).WithBehaviour(b)
	}

	v, err := rt.Validate(properties)
	if err != nil {
		return nil, err
	}
	if problems := v.Errors(); len(problems) > 0 {
		return nil, errors.New("the configuration is invalid:\n" + strings.Join(slices.Compact(problems), "\n"))
	}
	l := &Local{rt: rt, config: maps.Clone(properties), onStatus: onStatus}
	l.tasks.Store(new([]*Handle))
	name := l.config.String("name")
	l.connector = rt.StartConnector(ConnectorSpec{
		Name: name, Config: l.config, OnPlan: l.replan, OnStatus: func(s Status) { onStatus(name, s) },
	})
	return l, nil
}

func (l *Local) replan(ctx context.Context, plan []map[string]string) error {
	if slices.EqualFunc(plan, l.plan, maps.Equal) {
		return nil
	}
	l.eachTask((*Handle).Stop)
	if l.rt.ExactlyOnce(l.config) && l.rt.options.Preview == nil {
		if err := l.rt.Fence(ctx, l.config.String("name"), l.config, len(l.plan)); err != nil {
			return err
		}
	}
	if err := ctx.Err(); err != nil {
		return err
	}
	var tasks []*Handle
	for i, c := range plan {
		spec := Spec{Connector: l.config.String("name"), Index: i, Config: c}
		id := spec.id()
		spec.OnStatus = func(s Status) { l.onStatus(id, s) }
		tasks = append(tasks, l.rt.StartTask(spec))
	}
	l.plan = plan
	l.tasks.Store(&tasks)
	return nil
}

// Tasks returns the tasks of the current plan.
func (l *Local) Tasks() []*Handle { return *l.tasks.Load() }

// Stop stops the connector and its tasks gracefully.
func (l *Local) Stop() {
	l.connector.Stop()
	l.eachTask((*Handle).Stop)
}

// Kill ends the tasks as a crash would.
func (l *Local) Kill() {
	l.connector.Stop()
	l.eachTask((*Handle).Kill)
}

func (l *Local) eachTask(f func(*Handle)) {
	var all sync.WaitGroup
	for _, h := range l.Tasks() {
		all.Go(func() { f(h) })
	}
	all.Wait()
}
