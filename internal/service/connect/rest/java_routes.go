// SPDX-License-Identifier: Apache-2.0

package rest

import (
	"context"
	"encoding/json"
	"maps"
	"net/http"
	"net/url"
	"strings"

	"gregor/connect"
	"gregor/internal/service/connect/java"
	"gregor/internal/service/connect/plan"
	"gregor/internal/service/connect/store"
	"gregor/internal/service/httpd"
)

// This file decides which requests are about Java connectors, and handles these. A new configuration goes by its class,
// and all else by the connector's name.

// route is the method and the pattern of a request, after the connector's name if it has one.
func (r request) route() string {
	return strings.NewReplacer("/connectors/{name}", "", "HEAD ", "GET ").Replace(r.attempt.Request)
}

// dispatch calls builtIn unless the request is about an existing Java connector, or the Java worker's loggers.
func (a *API) dispatch(ctx context.Context, r request, builtIn handlerFunc) (response, error) {
	switch {
	case a.Java == nil || isInternal(r.Request):
		return builtIn(ctx, r)
	case strings.HasPrefix(r.Pattern, "/admin/") && r.URL.Query().Get("runtime") == java.RuntimeName:
		return a.passToJava(ctx, r)
	case r.name() == "":
		return builtIn(ctx, r)
	}

	if err := a.Herder.AwaitReadable(ctx); err != nil {
		return response{}, err
	}
	c, found := a.Java.Connector(ctx, r.name())
	switch {
	case !found:
		return builtIn(ctx, r)
	case r.route() == "GET /status":
		return ok(a.javaStatus(c, store.Restart{}))
	case c.Unknown != nil:
		return response{}, c.Unknown
	case r.route() == "GET /gregor/warnings":
		warnings, err := a.Java.Warnings(ctx, c)
		return response{status: http.StatusOK, body: Warnings{append([]string{}, warnings...)}}, err
	case strings.HasPrefix(r.route(), "GET "):
		return a.showJava(ctx, r, c)
	}
	return a.changeJava(ctx, r, c)
}

func (a *API) changeJava(ctx context.Context, r request, c java.Connector) (response, error) {
	switch r.route() {
	case "PUT /pause", "PUT /resume", "POST /tasks/{task}/restart":
		return a.passToJava(ctx, r)
	case "POST /restart":
		resp, err := a.passToJava(ctx, r)
		if resp.body != nil { // The child's has its own address, and traces with secrets.
			resp.body = a.javaStatus(c, r.restart())
		}
		return resp, err
	}

	if err := r.grant.requireForJava(); err != nil {
		return response{}, err
	}
	switch r.route() {
	case "DELETE ":
		return response{status: http.StatusNoContent}, a.Java.Delete(ctx, c.Name)
	case "PUT /stop":
		return response{status: http.StatusNoContent}, a.Java.Stop(ctx, c.Name)
	case "PUT /config", "PATCH /config":
		return a.reconfigureJava(ctx, r, c)
	}
	return a.passToJava(ctx, r)
}

// requireForJava refuses a right by name, because no owner and no list of paths can confine Java code.
func (g grant) requireForJava() error {
	if g.onCluster {
		return nil
	}
	return httpd.Errorf(http.StatusForbidden, "%v. A permission on a Java connector only allows to see, pause, resume and restart it", g.refusal())
}

// passToJava builds the path from the route, so that Java cannot read it as another than the one that was authorized.
func (a *API) passToJava(ctx context.Context, r request) (response, error) {
	method, path, _ := strings.Cut(strings.Replace(r.attempt.Request, "HEAD ", "GET ", 1), " ")
	if r.PathValue("task") != "" {
		if _, err := r.task(); err != nil {
			return response{}, err
		}
	}
	for _, part := range []string{"name", "task", "logger"} {
		path = strings.Replace(path, "{"+part+"}", url.PathEscape(r.PathValue(part)), 1)
	}
	query := r.URL.Query()
	query.Del("forward")

	var body json.RawMessage
	if method == http.MethodPatch || (method == http.MethodPut && r.PathValue("logger") != "") {
		if err := r.decode(&body); err != nil {
			return response{}, err
		}
	}

	got, err := a.Java.Call(ctx, java.Request{Method: method, Path: path + "?" + query.Encode(), Body: body})
	resp := response{status: got.Status}
	if len(got.Body) > 0 {
		resp.body = json.RawMessage(got.Body)
	}
	return resp, err
}

// isForJava tells which runtime a configuration selects. A built-in class wins, so that an installation moves no connector.
func (a *API) isForJava(ctx context.Context, config connect.Config) (bool, error) {
	class := config.String("connector.class")
	_, isBuiltIn := a.Herder.Runtime.Find(class)

	switch runtime := config.String(java.RuntimeProperty); {
	case runtime != "" && runtime != java.RuntimeName:
		return false, httpd.Errorf(http.StatusBadRequest, "%s must be java or unset, not %.100q", java.RuntimeProperty, runtime)
	case runtime != "" && a.Java == nil:
		return false, httpd.Errorf(http.StatusBadRequest, "A worker in standalone mode runs no Java connectors; start it without connector files")
	case runtime != "":
		return true, nil
	case a.Java == nil || isBuiltIn || class == "":
		return false, nil
	}
	return a.Java.Has(ctx, class)
}

func changeOfRuntime(name, is, wouldBe string) error {
	return httpd.Errorf(http.StatusBadRequest, "%s is a %s connector, and this configuration is that of a %s one (see %s). "+
		"The two keep their offsets apart, so delete it first, or choose another name", name, is, wouldBe, java.RuntimeProperty)
}

// saveByClass saves a Java connector if the configuration selects one, and otherwise calls builtIn.
func (a *API) saveByClass(ctx context.Context, r request, change java.Change, builtIn func() (response, error)) (response, error) {
	forJava, err := a.isForJava(ctx, change.Config)
	switch {
	case err != nil:
		return response{}, err
	case !forJava:
		resp, err := builtIn()
		return resp, a.namingShadowed(change.Config, err)
	case !change.MustBeNew && a.Herder.Snapshot().Has(plan.ConnectorJob(change.Name)):
		return response{}, changeOfRuntime(change.Name, "built-in", "Java")
	case r.Method == http.MethodPatch:
		return builtIn() // There is no such connector.
	}
	return a.saveJava(ctx, r, change)
}

func (a *API) reconfigureJava(ctx context.Context, r request, c java.Connector) (response, error) {
	config, removed, err := r.config()
	if err != nil {
		return response{}, err
	}
	r.noteSettings(c.Name, config, removed...)

	change := java.Change{Name: c.Name, Config: config}
	if r.Method == http.MethodPatch {
		change.Replaces = c.Config
		change.Config = maps.Clone(c.Config)
		maps.Copy(change.Config, config)
		for _, name := range removed {
			delete(change.Config, name)
		}
	}

	forJava, err := a.isForJava(ctx, change.Config)
	if err != nil {
		return response{}, err
	}
	if _, isBuiltIn := a.Herder.Runtime.Find(change.Config.String("connector.class")); isBuiltIn && !forJava {
		return response{}, changeOfRuntime(c.Name, "Java", "built-in")
	}
	return a.saveJava(ctx, r, change)
}

func (a *API) saveJava(ctx context.Context, r request, change java.Change) (response, error) {
	if err := r.grant.requireForJava(); err != nil {
		return response{}, err
	}
	created, err := a.Java.Save(ctx, change)
	if err != nil {
		return response{}, err
	}

	c := a.Java.Connectors(ctx)[change.Name]
	c.Name = change.Name
	c.Config = change.Config.With("name", change.Name) // The topic may not have been read yet.
	if created {
		return response{http.StatusCreated, a.javaInfo(ctx, c), connectorPath(c.Name)}, nil
	}
	return ok(a.javaInfo(ctx, c))
}

func (a *API) validateJava(ctx context.Context, r request, config connect.Config) (response, error) {
	if err := r.grant.requireForJava(); err != nil {
		return response{}, err
	}
	v, err := a.Java.Validate(ctx, r.PathValue("plugin"), config)
	return response{status: http.StatusOK, body: v}, err
}
