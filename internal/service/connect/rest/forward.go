// SPDX-License-Identifier: Apache-2.0

package rest

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"strconv"
	"strings"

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
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, c.Method, c.URL, bytes.NewReader(c.Body))
	if err != nil {
		return response{}, err
	}
	req.Header = http.Header{"Content-Type": {"application/json"}, "Accept": {"application/json"}}
	maps.Copy(req.Header, c.Header)
	got, err := client.Do(req)
	if err != nil {
		return response{}, err
	}
	defer got.Body.Close()
	resp := response{status: got.StatusCode}
	if location, err := got.Location(); err == nil {
		resp.location = location.EscapedPath()
	}
	switch body, err := io.ReadAll(io.LimitReader(got.Body, maxResponse)); {
	case err != nil || len(body) == 0:
		return resp, err
	case json.Valid(body):
		resp.body = json.RawMessage(body)
	case resp.status >= http.StatusBadRequest:
		return refuse(resp.status, "%s responded with %s: %.200q", req.URL.Host, got.Status, bytes.TrimSpace(body))
	default:
		return resp, fmt.Errorf("the response of %s is not JSON", req.URL.Host)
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
	call := Call{r.Method, strings.TrimSuffix(worker, "/") + r.URL.EscapedPath() + "?" + query.Encode(), http.Header{}, r.body}
	for _, name := range []string{"Authorization", signatureHeader, algorithmHeader} {
		call.Header[name] = r.Header[name]
	}
	resp, err := call.send(ctx, a.Server.Client())
	// Differs from Kafka, which says 500: nothing was done, and clients retry 409 until there is a new leader.
	if dial, ok := errors.AsType[*net.OpError](err); ok && dial.Op == "dial" {
		return refuse(http.StatusConflict, "Cannot reach the worker at %s (%v). If it has stopped, a rebalance is expected; "+
			"otherwise check its listeners and rest.advertised.host.name", worker, dial.Err)
	}
	if err != nil {
		return resp, fmt.Errorf("forwarding to the worker at %s: %w", worker, err)
	}
	a.Herder.Refresh(ctx) // so that the client reads its own write here
	return resp, nil
}
