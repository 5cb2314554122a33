// SPDX-License-Identifier: Apache-2.0

package herder

import (
	"context"
	"slices"
	"strings"

	"gregor/internal/service/connect/plan"
	"gregor/internal/service/connect/store"
	"gregor/internal/service/connect/task"
)

// Snapshot returns the configuration as far as this worker has read it.
func (h *Herder) Snapshot() store.Snapshot { return h.configs.Load() }

// Refresh tries for a short time to read what other workers have written to the config topic.
func (h *Herder) Refresh(ctx context.Context) {
	if h.startup.Load().ready {
		_ = within(ctx, rebalanceWait, h.configLog.ReadToEnd) // Without brokers, the last known state is served.
	}
}

// Connector returns a connector, also one that another worker has just created.
func (h *Herder) Connector(ctx context.Context, name string) (store.Connector, error) {
	if err := h.AwaitReadable(ctx); err != nil {
		return store.Connector{}, err
	}
	if !h.Snapshot().Has(plan.ConnectorJob(name)) {
		h.Refresh(ctx)
	}
	c, ok := h.Snapshot().Connectors[name]
	if !ok {
		return c, notFound(name)
	}
	return c, h.awaitReady(ctx)
}

// Plugin returns a connector's plugin. Its type is "unknown" if the worker lacks it.
func (h *Herder) Plugin(c store.Connector) task.PluginInfo {
	if p, ok := h.Runtime.Find(strings.TrimSpace(c.Config["connector.class"])); ok {
		return p
	}
	return task.PluginInfo{Type: "unknown"}
}

// Status returns the status of a configured job.
//
// Differs from Kafka: a job that nobody has reported yet is UNASSIGNED, not unknown.
func (h *Herder) Status(j plan.Job) store.Status {
	if in := h.running.Load()[j]; in != nil {
		return h.localStatus(in)
	}
	s, ok := h.statuses.Load().Jobs[j]
	if !ok || (s.WorkerID == h.WorkerID && h.membership.Load().excluded == nil) {
		return unassigned(s, s.Generation)
	}
	return s
}

// Progress returns the details of a job, if it runs on this worker.
func (h *Herder) Progress(j plan.Job) (task.Status, bool) {
	if in := h.running.Load()[j]; in != nil {
		return in.status(), true
	}
	return task.Status{}, false
}

// WhyUnassigned says what jobs without a worker are waiting for.
func (h *Herder) WhyUnassigned() string {
	m := h.membership.Load()
	if err := m.problem(); err != nil {
		return "a worker: " + err.Error()
	}
	if !m.rejoinAt.IsZero() {
		return "its worker to return (scheduled.rebalance.max.delay.ms)"
	}
	return "a rebalance"
}

// Topics returns the topics that a connector has used since the last reset, in order.
func (h *Herder) Topics(name string) []string {
	names := []string{}
	for use := range h.statuses.Load().Topics {
		if use.Connector == name {
			names = append(names, use.Topic)
		}
	}
	slices.Sort(names)
	return names
}
