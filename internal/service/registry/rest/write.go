// SPDX-License-Identifier: Apache-2.0

package rest

import (
	"encoding/json"
	"errors"
	"net/http"
	"time"

	"gregor/internal/base/wait"
	"gregor/internal/client/jsonapi"
	"gregor/internal/service/registry/store"
	"gregor/internal/service/registry/subjects"
)

const (
	forwardHeader    = "X-Forward"
	forwardBackoff   = 50 * time.Millisecond
	maxForwardedBody = 32 << 20
	// forwardTimeout leaves time to try the successor of a writer that is frozen.
	forwardTimeout = requestTimeout / 3
)

// change decides on a request, and returns its response and its records.
type change func(*subjects.State) (any, []subjects.Record, error)

// write makes a change, or has the writer make it. It waits for an election.
func (c *call) write(decide change) (result any, err error) {
	for {
		err = c.Store.Write(c.ctx, func(s *subjects.State) (records []subjects.Record, err error) {
			result, records, err = decide(s)
			return records, err
		})
		other, notWriter := errors.AsType[*store.NotWriterError](err)
		if !notWriter {
			return result, err
		}
		err = subjects.NoWriter.Errorf("The change was not made: %v", other)
		again := c.request.Header.Get(forwardHeader) != "true"
		if again && other.Writer != "" {
			result, again, err = c.forward(other.Writer)
		}
		if !again || wait.Sleep(c.ctx, forwardBackoff) != nil {
			return result, err
		}
	}
}

// forward sends the request to the writer. again reports a failure after which it is safe to repeat the request.
func (c *call) forward(writer string) (result verbatim, again bool, err error) {
	response, err := jsonapi.Send(c.ctx, c.Peers, jsonapi.Request{
		Method: c.request.Method, URL: writer + c.request.URL.RequestURI(), Body: c.body,
		Header:  http.Header{"Content-Type": {contentType}, forwardHeader: {"true"}},
		Timeout: forwardTimeout, MaxResponse: maxForwardedBody,
	})
	if err != nil {
		_, lost := errors.AsType[*jsonapi.TransportError](err)
		// Repeating the deletion of "latest" could delete a second version.
		harmless := c.request.Method != http.MethodDelete || jsonapi.DialFailure(err) != nil
		return verbatim{}, lost && harmless, subjects.ForwardingFailed.Errorf("Error while forwarding the request to the writer: %v", err)
	}
	var refusal subjects.Error
	again = json.Unmarshal(response.Body, &refusal) == nil && refusal.Code == subjects.NoWriter
	return verbatim{response.Status, response.Body}, again, nil
}
