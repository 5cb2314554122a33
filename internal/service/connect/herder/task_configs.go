// SPDX-License-Identifier: Apache-2.0

package herder

import (
	"context"
	"errors"
	"maps"
	"net/http"
	"slices"

	"gregor/internal/service/connect/plan"
	"gregor/internal/service/connect/store"
)

var errSuperseded = errors.New("the task has a newer configuration or belongs to another worker")

// submitTasks passes the task configurations of a connector that runs here to the leader, if they are new.
func (h *Herder) submitTasks(ctx context.Context, name string, revision int64, tasks []map[string]string) error {
	needless := func(c store.Connector) bool {
		return c.Revision != revision || (maps.Equal(c.TasksFrom, c.Config) && slices.EqualFunc(c.Tasks, tasks, maps.Equal))
	}
	return h.callLeader(ctx, func() error {
		if err := h.configLog.ReadToEnd(ctx); err != nil || needless(h.configs.Load().Connectors[name]) {
			return err
		}
		return h.asLeader(ctx, func(u update) error {
			if needless(u.Connectors[name]) {
				return nil
			}
			return u.writeTasks(name, tasks)
		})
	}, func(url string, key store.SessionKey) error { return h.Leader.PutTasks(ctx, url, key, name, tasks) })
}

// PutTasks stores task configurations for another worker.
func (h *Herder) PutTasks(ctx context.Context, name string, tasks []map[string]string) error {
	return h.updateConnector(ctx, name, func(u update, c store.Connector) error {
		if c.Target == store.TargetStopped && len(tasks) > 0 {
			return Errorf(http.StatusBadRequest, "Cannot submit non-empty set of task configs for stopped connector %s", name)
		}
		return u.writeTasks(name, tasks)
	})
}

func (u update) writeTasks(name string, tasks []map[string]string) error {
	if err := u.write(store.TaskRecords(name, tasks)...); err != nil {
		return err
	}
	return u.write(store.CommitRecord(name, len(tasks)))
}

// requestFencing returns when no task of an earlier configuration can produce any more (KIP-618).
func (h *Herder) requestFencing(ctx context.Context, name string, revision int64) error {
	if c := h.configs.Load().Connectors[name]; c.TasksRevision == revision && !c.NeedsFencing {
		return nil
	}
	return h.callLeader(ctx, func() error { return h.Fence(ctx, name) },
		func(url string, key store.SessionKey) error { return h.Leader.Fence(ctx, url, key, name) })
}

// Fence fences the producers of a source connector's earlier tasks, once for each set of tasks.
func (h *Herder) Fence(ctx context.Context, name string) error {
	return h.updateConnector(ctx, name, func(u update, c store.Connector) error {
		if h.Plugin(c).Type == "sink" {
			return Errorf(http.StatusBadRequest, "Connector %s is not a source connector", name)
		}
		return h.fence(ctx, u, name)
	})
}

func (h *Herder) fence(ctx context.Context, u update, name string) error {
	c := u.Connectors[name]
	if !c.NeedsFencing {
		return nil
	}
	// A single task fences its single predecessor by itself.
	if c.Producers > 1 || (c.Producers == 1 && len(c.Tasks) != 1) {
		ctx, cancel := context.WithTimeout(ctx, writeTimeout)
		defer cancel()
		if err := h.Runtime.Fence(ctx, name, c.Config, c.Producers); err != nil {
			return err
		}
	}
	return u.write(store.FencingRecord(name, len(c.Tasks)))
}

// checkCurrent stops a task that got its producer id too late for the round of fencing that replaced it.
func (h *Herder) checkCurrent(ctx context.Context, j plan.Job, revision int64) error {
	if err := h.configLog.ReadToEnd(ctx); err != nil {
		return err
	}
	if h.configs.Load().Connectors[j.Connector].TasksRevision != revision ||
		(!h.Standalone && !slices.Contains(h.membership.Load().jobs, j)) {
		return errSuperseded
	}
	return nil
}
