// SPDX-License-Identifier: Apache-2.0

package rest

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"strings"

	"gregor/internal/base/jsontext"
	"gregor/internal/client/jsonapi"
	"gregor/internal/service/httpd"
)

const maxResponse = 64 << 20

// Call is a request to a worker.
type Call struct {
	Method, URL string
	Header      http.Header
	Body        []byte
}

// Do decodes the response into result, unless that is nil. A refusal is an *httpd.Error.
func (c Call) Do(ctx context.Context, client *http.Client, result any) error {
	resp, err := c.send(ctx, client)
	if err != nil {
		return err
	}
	body, _ := resp.body.(json.RawMessage)
	if resp.status >= http.StatusMultipleChoices {
		refusal := httpd.Errorf(resp.status, "HTTP %d %s", resp.status, http.StatusText(resp.status))
		_ = json.Unmarshal(body, refusal)
		return refusal
	}
	if result == nil {
		return nil
	}
	return json.Unmarshal(body, result)
}

func (c Call) send(ctx context.Context, client *http.Client) (response, error) {
	worker, err := url.Parse(c.URL)
	if err != nil {
		return response{}, err
	}
	got, err := jsonapi.Send(ctx, client, jsonapi.Request{
		Method: c.Method, URL: c.URL, Header: c.Header, Body: c.Body, Timeout: requestTimeout, MaxResponse: maxResponse,
	})
	if err != nil {
		return response{}, err
	}
	resp := response{status: got.Status}
	if header := got.Header.Get("Location"); header != "" {
		if location, err := worker.Parse(header); err == nil {
			resp.location = location.EscapedPath()
		}
	}
	switch {
	case len(got.Body) == 0:
	case jsontext.Valid(got.Body):
		resp.body = json.RawMessage(got.Body)
	case got.Status >= http.StatusBadRequest:
		return refuse(got.Status, "%s responded with %d %s: %.200q",
			worker.Host, got.Status, http.StatusText(got.Status), bytes.TrimSpace(got.Body))
	default:
		return resp, fmt.Errorf("the response of %s is not JSON", worker.Host)
	}
	return resp, nil
}

// forward passes a request on, for at most two hops: to the leader, and from there to the owner of a job
// (HerderRequestHandler.java).
func (a *API) forward(ctx context.Context, r request, worker string) (response, error) {
	if !r.flag("forward", true) {
		return refuse(http.StatusConflict, "Cannot complete request because of a conflicting operation (e.g. worker rebalance)")
	}
	query := r.URL.Query()
	query.Set("forward", strconv.FormatBool(!query.Has("forward")))
	address := strings.TrimSuffix(worker, "/") + r.URL.EscapedPath() + "?" + query.Encode()
	call := Call{Method: r.Method, URL: address, Header: http.Header{}, Body: r.body}
	for _, name := range []string{"Authorization", signatureHeader, algorithmHeader} {
		call.Header[name] = r.Header[name]
	}
	resp, err := call.send(ctx, a.Server.Client())
	// Differs from Kafka, which says 500: nothing was done, and clients retry 409 until there is a new leader.
	if cause := jsonapi.DialFailure(err); cause != nil {
		return refuse(http.StatusConflict, "Cannot reach the worker at %s (%v). If it has stopped, a rebalance is expected; "+
			"otherwise check its listeners and rest.advertised.host.name", worker, cause)
	}
	if err != nil {
		return resp, fmt.Errorf("forwarding to the worker at %s: %w", worker, err)
	}
	// The client must be able to read its own write from this worker.
	a.Herder.Refresh(ctx)
	if a.Java != nil {
		a.Java.Refresh(ctx)
	}
	return resp, nil
}
