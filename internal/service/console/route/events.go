// SPDX-License-Identifier: Apache-2.0

package route

import (
	"encoding/json"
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
// The headers go out with the first event, so that an error before it can still be an ordinary response.
type eventWriter struct {
	mu    sync.Mutex // guards the response
	w     http.ResponseWriter
	begun bool
	call  *Call
}

// send refuses each event after a logout, without waiting for the call to notice it.
func (e *eventWriter) send(header string, event any) error {
	if e.call.server.sessions.isLoggedOut(e.call.session) {
		return errNoSession
	}
	return e.write(header, event)
}

func (e *eventWriter) write(header string, event any) error {
	data, err := json.Marshal(view.Tree(event))
	if err != nil {
		return err
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	if !e.begun {
		e.begun = true
		e.w.Header().Set("Content-Type", "text/event-stream")
		e.w.Header().Set("X-Accel-Buffering", "no") // Otherwise nginx holds the events back.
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
func serveEvents(c *Call, handle func(*eventWriter) error) error {
	open := c.server.streams.Add(1)
	defer c.server.streams.Add(-1)
	if open > maxStreams {
		return Fail(http.StatusServiceUnavailable, "This server has %d open pages already.", maxStreams)
	}
	w := &eventWriter{w: c.w, call: c}
	err := c.whileLoggedIn(func() error { return handle(w) })
	if err == nil || !w.begun {
		return err
	}
	_ = w.write("event: failure\n", c.Explain(err)) // It fails only if the page has gone.
	return nil
}
