// SPDX-License-Identifier: Apache-2.0

package herder

import (
	"context"
	"net/http"

	"gregor/internal/service/connect/plan"
	"gregor/internal/service/connect/store"
)

// RestartJob restarts one connector or task. Only the leader knows its owner, so a request may take two hops.
func (h *Herder) RestartJob(ctx context.Context, j plan.Job) error {
	c, err := h.Connector(ctx, j.Connector)
	if err != nil {
		return err
	}
	if j.Task >= len(c.Tasks) {
		return Errorf(http.StatusNotFound, "Unknown task: %s", j)
	}
	m, notLeader := h.awaitLeader(ctx, true)
	if err := awaitPass(ctx, h.jobRequests); err != nil {
		return err
	}
	switch in := h.running.Load()[j]; {
	case in != nil:
		in.restart.Store(true)
		return awaitPass(ctx, h.jobRequests)
	case notLeader != nil:
		return notLeader
	case m.owners[j] == "" || m.owners[j] == h.URL:
		return errRebalancing
	}
	return &WrongWorkerError{m.owners[j]}
}

// Restart asks all workers to restart their parts of a connector, and does not wait for them.
func (h *Herder) Restart(ctx context.Context, r store.Restart) error {
	return h.updateConnector(ctx, r.Connector, func(u update, _ store.Connector) error { return u.write(r.Record()) })
}

// SetClusterLogLevel sets a level on all workers that run now.
func (h *Herder) SetClusterLogLevel(ctx context.Context, logger, level string) error {
	if err := h.awaitReady(ctx); err != nil {
		return err
	}
	return h.configLog.Append(ctx, store.LoggerRecord(logger, level))
}

func (h *Herder) applyLogLevel(logger, level string) {
	if !h.startup.Load().ready {
		return // As in Kafka, levels do not survive a restart.
	}
	if _, err := h.Levels.Set(logger, level); err != nil {
		h.Log.Warn("ignored a log level from the config topic", "logger", logger, "error", err)
	}
}
