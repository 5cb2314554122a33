// SPDX-License-Identifier: Apache-2.0

package java

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"net"
	"net/http"
	"net/url"
	"slices"
	"time"

	"gregor/internal/base/wait"
	"gregor/internal/client/jsonapi"
	"gregor/internal/service/connect/herder"
	"gregor/internal/service/connect/java/child"
	"gregor/internal/service/connect/store"
)

const (
	callTimeout = 90 * time.Second
	maxResponse = 64 << 20
)

// Request is one of Kafka's REST API. Its path is escaped, and may have a query.
type Request struct {
	Method, Path string
	Body         []byte
}

func connectorPath(name string) string { return "/connectors/" + url.PathEscape(name) }
func pluginPath(class string) string {
	return "/connector-plugins/" + url.PathEscape(class) + "/config"
}

// caller is a client with a certificate of one authority.
type caller struct {
	authority []byte
	client    *http.Client
}

func (r *Runtime) client() (*http.Client, error) {
	authority := r.herder.Snapshot().Java.Authority
	if c := r.caller.Load(); c != nil && slices.Equal(c.authority, authority.Certificate) {
		return c.client, nil
	}

	identity, err := child.Issue(authority.Certificate, authority.Key)
	if err != nil {
		return nil, err
	}
	client := &http.Client{Transport: &http.Transport{
		TLSClientConfig: identity.ClientTLS(), DialContext: (&net.Dialer{Timeout: readWait}).DialContext,
		IdleConnTimeout: 10 * time.Second, // Jetty closes a connection after 30 s.
	}}
	r.caller.Store(&caller{authority.Certificate, client})
	return client, nil
}

func (r *Runtime) send(ctx context.Context, to worker, request Request) (jsonapi.Response, error) {
	client, err := r.client()
	if err != nil {
		return jsonapi.Response{}, err
	}

	host, port, _ := net.SplitHostPort(to.Address)
	if to.id == r.herder.WorkerID {
		_, host = r.hosts()
	}
	return jsonapi.Send(ctx, client, jsonapi.Request{
		Method: request.Method, URL: "https://" + net.JoinHostPort(host, port) + request.Path, Body: request.Body,
		Timeout: callTimeout, MaxResponse: maxResponse,
	})
}

// unsentError says that no child has got a request.
type unsentError struct{ error }

func (e unsentError) Unwrap() error { return e.error }

// Call sends a request to a child that is ready, and prefers this worker's. A refusal is a *herder.Error without secrets.
func (r *Runtime) Call(ctx context.Context, request Request) (jsonapi.Response, error) {
	all := r.workers()
	unsent := herder.Errorf(http.StatusServiceUnavailable, "%s", all.trouble())
	for _, w := range all.in(store.JavaReady) {
		response, err := r.send(ctx, w, request)
		if cause := jsonapi.DialFailure(err); cause != nil {
			unsent = herder.Errorf(http.StatusServiceUnavailable, "Cannot reach the Java worker of %s at %s (%v). "+
				"If it has not just ended, open that port between the workers; %s makes it a fixed one", w.id, w.Address, cause, portSetting)
			continue
		}
		if err != nil {
			return response, herder.Errorf(http.StatusServiceUnavailable,
				"The Java worker of %s has not responded, so it is unknown whether the request took effect: %v", w.id, err)
		}
		// A plug-in's exception has the status 500. A child validates a configuration itself before it forwards it.
		if response.Status >= http.StatusInternalServerError && r.mayHaveUnknownValues(request, all) {
			return response, herder.Errorf(response.Status, "The request has failed. Its message may have values of a config provider, "+
				"so it is only in the log of the worker that runs the connector")
		}
		if err := refusalIn(response); err != nil {
			return response, herder.Errorf(response.Status, "%s", r.hide(err.Error()))
		}
		return response, nil
	}
	return jsonapi.Response{}, unsentError{unsent}
}

func refusalIn(response jsonapi.Response) error {
	if response.Status < http.StatusMultipleChoices {
		return nil
	}
	var body struct{ Message string }
	_ = json.Unmarshal(response.Body, &body) // Jetty's own refusals may be HTML.
	return errors.New(cmp.Or(body.Message, http.StatusText(response.Status)))
}

func decode(response jsonapi.Response, into any) error {
	if err := refusalIn(response); err != nil {
		return err
	}
	return json.Unmarshal(response.Body, into)
}

// awaitCanRun lets a request that follows an installation at once wait for the child.
func (r *Runtime) awaitCanRun(ctx context.Context, needs []string) error {
	if !r.inUse() {
		return herder.Errorf(http.StatusBadRequest, "%s", workers{}.trouble())
	}

	for began := time.Now(); ; {
		err := r.workers().checkCanRun(needs)
		patience := max(reportTicks*r.tick, time.Second)
		if errors.Is(err, errStarting) {
			patience = startPatience
		}
		if err == nil || time.Since(began) > patience || wait.Sleep(ctx, r.tick/10) != nil {
			return err
		}
	}
}
