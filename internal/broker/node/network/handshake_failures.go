// SPDX-License-Identifier: Apache-2.0

package network

import (
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"gregor/internal/protocol/wire"
	"gregor/internal/security/certs"
)

// handshakeFailures logs why clients cannot connect to listeners with TLS, or with TLS to others.
// Clients try again and again, so that a listener's cause is logged once in logInterval, with the number
// of failures since then.
type handshakeFailures struct {
	log *slog.Logger

	mu   sync.Mutex // guards last
	last map[failure]*failureCount
}

type failure struct{ listener, cause string }

type failureCount struct {
	logged time.Time
	since  int
}

const (
	logInterval = 10 * time.Second
	// maxFailures bounds the causes that are remembered. They contain names that clients choose.
	maxFailures = 1000
)

func (h *handshakeFailures) add(e wire.Event) {
	cause := ""
	var size *wire.FrameSizeError
	switch {
	case e.Kind == wire.NotSecured:
		cause = certs.Cause(e.Err)
	case e.Kind == wire.BadRequest && errors.As(e.Err, &size) && size.IsTLS():
		cause = "the client uses TLS, and this listener does not; its security.protocol should be PLAINTEXT or SASL_PLAINTEXT"
	}
	if cause == "" {
		return
	}
	if more, ok := h.due(failure{e.Listener, cause}, time.Now()); ok {
		h.log.Warn("a client cannot connect", "listener", e.Listener, "remote", fmt.Sprint(e.Remote), "cause", cause, "error", e.Err,
			"more_since_last", more)
	}
}

// due tells whether to log a failure, and how many were not logged since the last time.
func (h *handshakeFailures) due(f failure, now time.Time) (more int, ok bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.last == nil || len(h.last) >= maxFailures {
		h.last = map[failure]*failureCount{}
	}
	c := h.last[f]
	if c == nil {
		c = &failureCount{}
		h.last[f] = c
	} else if now.Sub(c.logged) < logInterval {
		c.since++
		return 0, false
	}
	more, c.since, c.logged = c.since, 0, now
	return more, true
}

// Repeats tells which of repeated failures to log. The zero value is ready for concurrent use.
type Repeats struct{ recent handshakeFailures }

// Due tells whether a cause was not logged lately for a listener.
func (r *Repeats) Due(listener, cause string) bool {
	_, due := r.recent.due(failure{listener, cause}, time.Now())
	return due
}
