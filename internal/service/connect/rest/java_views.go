// SPDX-License-Identifier: Apache-2.0

package rest

import (
	"context"
	"maps"
	"net/http"
	"slices"

	"gregor/internal/service/connect/java"
	"gregor/internal/service/connect/plan"
	"gregor/internal/service/connect/secret"
	"gregor/internal/service/connect/store"
)

// listed returns the names of the connectors of both kinds that a request may see, in order, and the Java connectors.
func (a *API) listed(ctx context.Context, r request, s store.Snapshot) (names []string, inJava map[string]java.Connector) {
	if a.Java != nil {
		inJava = a.Java.Connectors(ctx)
	}
	names = slices.AppendSeq(s.Names(), maps.Keys(inJava))
	slices.Sort(names)
	return r.grant.covered(slices.Compact(names)), inJava
}

func (a *API) showJava(ctx context.Context, r request, c java.Connector) (response, error) {
	switch r.route() {
	case "GET ":
		return ok(a.javaInfo(ctx, c))
	case "GET /config":
		return ok(a.javaInfo(ctx, c).Config)
	case "GET /tasks":
		tasks := make([]map[string]any, len(c.Tasks))
		for i, config := range c.Tasks {
			tasks[i] = map[string]any{"id": taskID{c.Name, i}, "config": a.javaTaskConfig(ctx, c, config)}
		}
		return ok(tasks)
	case "GET /tasks/{task}/status":
		j, err := r.task()
		if err != nil || j.Task >= len(c.Tasks) {
			return refuse(http.StatusNotFound, "No status found for task %s-%s", c.Name, r.PathValue("task"))
		}
		return ok(a.javaStatus(c, store.Restart{}).Tasks[j.Task])
	}
	return a.passToJava(ctx, r)
}

// javaTaskConfig also hides the secrets that a plug-in has copied into properties with other names.
func (a *API) javaTaskConfig(ctx context.Context, c java.Connector, config map[string]string) map[string]string {
	if a.mayChangeJava(ctx) {
		return config
	}
	return a.Java.ShownOfTask(c, config)
}

func (a *API) javaInfo(ctx context.Context, c java.Connector) connectorInfo {
	info := connectorInfo{Name: c.Name, Config: c.Config, Tasks: []taskID{}, Type: c.Type}
	if !a.mayChangeJava(ctx) {
		info.Config = secret.Shown(c.Config, c.Settings)
	}
	for i := range c.Tasks {
		info.Tasks = append(info.Tasks, taskID{c.Name, i})
	}
	return info
}

func (a *API) expandJava(ctx context.Context, c java.Connector, expand []string, into map[string]any) error {
	if slices.Contains(expand, "status") {
		into["status"] = a.javaStatus(c, store.Restart{})
	}
	if !slices.Contains(expand, "info") {
		return nil
	}
	into["info"] = a.javaInfo(ctx, c)
	return c.Unknown
}

func (a *API) javaStatus(c java.Connector, restart store.Restart) ConnectorStatus {
	return statusOfJobs(c, func(j plan.Job) JobStatus { return shownStatus(j, a.Java.Status(c, j).Status, restart) })
}

// javaProgress is javaStatus with the fields that Kafka's clients do not know.
func (a *API) javaProgress(c java.Connector) ConnectorStatus {
	s := statusOfJobs(c, func(j plan.Job) JobStatus {
		status := a.Java.Status(c, j)
		shown := shownStatus(j, status.Status, store.Restart{})
		shown.WorkerFailed = status.WorkerFailed
		return shown
	})
	s.Runtime = java.RuntimeName
	return s
}

func statusOfJobs(c java.Connector, of func(plan.Job) JobStatus) ConnectorStatus {
	s := ConnectorStatus{Name: c.Name, Type: c.Type, Connector: of(plan.ConnectorJob(c.Name)), Tasks: make([]JobStatus, len(c.Tasks))}
	for i := range s.Tasks {
		s.Tasks[i] = of(plan.Job{Connector: c.Name, Task: i})
	}
	return s
}
