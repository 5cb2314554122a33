// SPDX-License-Identifier: Apache-2.0

package rest

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io"
	"net"
	"net/http"
	"time"

	"gregor/internal/service/registry/store"
	"gregor/internal/service/registry/subjects"
)

const (
	forwardHeader    = "X-Forward"
	forwardBackoff   = 50 * time.Millisecond
	maxForwardedBody = 32 << 20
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
		if !again || !store.Pause(c.ctx, forwardBackoff) {
			return result, err
		}
	}
}

// forward sends the request to the writer. again reports a failure after which it is safe to repeat the request.
func (c *call) forward(writer string) (response verbatim, again bool, err error) {
	if response, err = c.send(writer); err != nil {
		// Repeating the deletion of "latest" could delete a second version.
		failure, isNetwork := errors.AsType[*net.OpError](err)
		again = c.request.Method != http.MethodDelete || isNetwork && failure.Op == "dial"
		return response, again, subjects.ForwardingFailed.Errorf("Error while forwarding the request to the writer: %v", err)
	}
	var refusal subjects.Error
	return response, json.Unmarshal(response.body, &refusal) == nil && refusal.Code == subjects.NoWriter, nil
}

func (c *call) send(writer string) (verbatim, error) {
	ctx, cancel := context.WithTimeout(c.ctx, requestTimeout/3) // a frozen writer is replaced meanwhile
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, c.request.Method, writer+c.request.URL.RequestURI(), bytes.NewReader(c.body))
	if err != nil {
		return verbatim{}, err
	}
	request.Header.Set("Content-Type", contentType)
	request.Header.Set(forwardHeader, "true")
	response, err := c.Peers.Do(request)
	if err != nil {
		return verbatim{}, err
	}
	defer func() { _ = response.Body.Close() }()
	body, err := io.ReadAll(io.LimitReader(response.Body, maxForwardedBody))
	return verbatim{response.StatusCode, body}, err
}
