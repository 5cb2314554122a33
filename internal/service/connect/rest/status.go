// SPDX-License-Identifier: Apache-2.0

package rest

import (
	"context"
	"net/http"
	"strconv"

	"gregor/internal/service/connect/owner"
	"gregor/internal/service/connect/plan"
	"gregor/internal/service/connect/store"
	"gregor/internal/service/httpd"
)

// ConnectorStatus is the response to GET /connectors/NAME/status.
type ConnectorStatus struct {
	Name      string      `json:"name"`
	Connector JobStatus   `json:"connector"`
	Tasks     []JobStatus `json:"tasks"`
	Type      string      `json:"type"`
	Owner     string      `json:"owner,omitempty"` // as whom it acts, if not as its worker

	Behaviour string `json:"behaviour,omitempty"` // only at ProgressPath
	Runtime   string `json:"runtime,omitempty"`   // only there: "java", or empty for a built-in connector
}

// JobStatus is the status of a connector or a task.
type JobStatus struct {
	ID       *int      `json:"id,omitempty"` // of a task
	State    string    `json:"state"`
	WorkerID string    `json:"worker_id"`
	Trace    string    `json:"trace,omitempty"`
	Version  string    `json:"version,omitempty"`
	Progress *Progress `json:"progress,omitempty"` // only at ProgressPath

	// WorkerFailed says that the job is unassigned because a Java worker has failed. It is set only at ProgressPath.
	WorkerFailed bool `json:"worker_failed,omitempty"`
	// Warning says that a sink may lose its position. It is set only for the connector, and only at ProgressPath.
	Warning string `json:"warning,omitempty"`
}

// HasFailed reports whether the job or its Java worker has failed. Trace then has the cause.
func (s JobStatus) HasFailed() bool { return s.State == store.Failed || s.WorkerFailed }

// statusOf shows the jobs that restart covers as RESTARTING.
func (a *API) statusOf(name string, c store.Connector, restart store.Restart) ConnectorStatus {
	s := ConnectorStatus{
		Name: name, Connector: a.jobStatus(plan.ConnectorJob(name), restart), Tasks: make([]JobStatus, len(c.Tasks)),
		Type: a.Herder.Plugin(c).Type,
	}
	if o, err := owner.Of(c.Config); err == nil {
		s.Owner = o.Principal
	}
	for i := range s.Tasks {
		s.Tasks[i] = a.jobStatus(plan.Job{Connector: name, Task: i}, restart)
	}
	return s
}

func (a *API) jobStatus(j plan.Job, restart store.Restart) JobStatus {
	return shownStatus(j, a.Herder.Status(j), restart)
}

func shownStatus(j plan.Job, stored store.Status, restart store.Restart) JobStatus {
	s := JobStatus{State: stored.State, WorkerID: stored.WorkerID, Trace: stored.Trace, Version: stored.Version}
	if j.IsTask() {
		s.ID = &j.Task
	}
	if restart.Covers(j, s.State) {
		s.State, s.Trace = store.Restarting, ""
	}
	return s
}

func (a *API) connectorStatus(ctx context.Context, r request) (response, error) {
	c, err := a.Herder.Connector(ctx, r.name())
	return response{status: http.StatusOK, body: a.statusOf(r.name(), c, store.Restart{})}, err
}

func (r request) task() (plan.Job, error) {
	n, err := strconv.ParseUint(r.PathValue("task"), 10, 31)
	if err != nil {
		return plan.Job{}, httpd.Errorf(http.StatusNotFound, "Unknown task: %s-%s", r.name(), r.PathValue("task"))
	}
	return plan.Job{Connector: r.name(), Task: int(n)}, nil
}

func (a *API) taskStatus(ctx context.Context, r request) (response, error) {
	c, err := a.Herder.Connector(ctx, r.name())
	if err != nil {
		return response{}, err
	}
	j, err := r.task()
	if err != nil || j.Task >= len(c.Tasks) {
		return refuse(http.StatusNotFound, "No status found for task %s-%s", r.name(), r.PathValue("task"))
	}
	return ok(a.jobStatus(j, store.Restart{}))
}

func (a *API) pause(ctx context.Context, r request) (response, error) {
	return response{status: http.StatusAccepted}, a.Herder.SetTarget(ctx, r.name(), store.TargetPaused)
}

func (a *API) resume(ctx context.Context, r request) (response, error) {
	return response{status: http.StatusAccepted}, a.Herder.SetTarget(ctx, r.name(), store.TargetStarted)
}

func (a *API) stop(ctx context.Context, r request) (response, error) {
	return response{status: http.StatusNoContent}, a.Herder.SetTarget(ctx, r.name(), store.TargetStopped)
}

func (r request) restart() store.Restart {
	return store.Restart{Connector: r.name(), IncludeTasks: r.flag("includeTasks", false), OnlyFailed: r.flag("onlyFailed", false)}
}

func (a *API) restartConnector(ctx context.Context, r request) (response, error) {
	restart := r.restart()
	if !restart.IncludeTasks && !restart.OnlyFailed {
		return response{status: http.StatusNoContent}, a.Herder.RestartJob(ctx, plan.ConnectorJob(r.name()))
	}
	c, err := a.Herder.Connector(ctx, r.name())
	if err != nil {
		return response{}, err
	}
	return response{status: http.StatusAccepted, body: a.statusOf(r.name(), c, restart)}, a.Herder.Restart(ctx, restart)
}

func (a *API) restartTask(ctx context.Context, r request) (response, error) {
	j, err := r.task()
	if err == nil {
		err = a.Herder.RestartJob(ctx, j)
	}
	return response{status: http.StatusNoContent}, err
}
