// SPDX-License-Identifier: Apache-2.0

package console

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"sync"
	"time"

	"gregor/internal/service/console/view"
)

const (
	maxStreams   = 200 // below the connections of a node's HTTP listener, so that metrics stay available
	writeTimeout = 30 * time.Second
	heartbeat    = 2 * time.Second
)

// eventWriter writes server-sent events. There is no queue: a slow page blocks the sender.
type eventWriter struct {
	mu    sync.Mutex // guards the response
	w     http.ResponseWriter
	begun bool
}

func (e *eventWriter) send(header string, event any) error {
	data, err := json.Marshal(view.Tree(event))
	if err != nil {
		return err
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	if !e.begun {
		e.begun = true
		e.w.Header().Set("Content-Type", "text/event-stream")
		e.w.Header().Set("X-Accel-Buffering", "no") // for nginx
	}
	response := http.NewResponseController(e.w)
	_ = response.SetWriteDeadline(time.Now().Add(writeTimeout))
	defer func() { _ = response.SetWriteDeadline(time.Time{}) }()
	if _, err := fmt.Fprintf(e.w, "%sdata: %s\n\n", header, data); err != nil {
		return err
	}
	return response.Flush()
}

// serveEvents runs the handler of an event stream, and ends it with the session.
func (c *call) serveEvents(handle func(*eventWriter) error) error {
	defer c.streams.Add(-1)
	if c.streams.Add(1) > maxStreams {
		return fail(http.StatusServiceUnavailable, "This server has %d open pages already.", maxStreams)
	}
	ctx, cancel := context.WithCancelCause(c.ctx)
	defer cancel(nil)
	c.ctx = ctx
	go func(s session) { // ends with the stream
		for sleep(ctx, heartbeat, nil) {
			if c.loginRequired() && !c.isValid(s) {
				cancel(errNoSession)
			}
		}
	}(c.session)
	w := &eventWriter{w: c.w}
	err := handle(w)
	if errors.Is(context.Cause(ctx), errNoSession) {
		err = errNoSession
	}
	if err == nil || !w.begun {
		return err
	}
	_ = w.send("event: failure\n", c.explain(err)) // fails if the page has gone
	return nil
}

// sleep waits for a time or for a channel, which may be nil. It returns false if ctx has ended.
func sleep(ctx context.Context, d time.Duration, wake <-chan struct{}) bool {
	select {
	case <-time.After(d):
	case <-wake:
	case <-ctx.Done():
	}
	return ctx.Err() == nil
}
