// SPDX-License-Identifier: Apache-2.0

package network

import (
	"bytes"
	"errors"
	"io"
	"log/slog"
	"net"
	"strings"
	"testing"
	"time"

	"gregor/internal/protocol/wire"
)

func TestHandshakeFailuresAreLogged(t *testing.T) {
	t.Parallel()
	var log bytes.Buffer
	h := &handshakeFailures{log: slog.New(slog.NewTextHandler(&log, nil))}
	at := &net.TCPAddr{IP: net.IPv4(10, 0, 0, 7), Port: 4711}
	for _, e := range []wire.Event{
		{Kind: wire.BadRequest, Listener: "OPEN", Remote: at, Err: &wire.FrameSizeError{Size: 0x16030100, Max: 1}},
		{Kind: wire.NotSecured, Listener: "SSL", Remote: at, Err: errors.New("tls: client didn't provide a certificate")},
		{Kind: wire.NotSecured, Listener: "SSL", Remote: at, Err: errors.New("tls: client didn't provide a certificate")},
		{Kind: wire.NotSecured, Listener: "SSL", Remote: at, Err: io.EOF}, // a port check
		{Kind: wire.BadRequest, Listener: "OPEN", Remote: at, Err: &wire.FrameSizeError{Size: -1, Max: 1}},
	} {
		h.add(e)
	}
	lines := strings.Split(strings.TrimSpace(log.String()), "\n")
	if len(lines) != 2 || !strings.Contains(lines[0], "the client uses TLS, and this listener does not") || !strings.Contains(lines[0], "10.0.0.7:4711") ||
		!strings.Contains(lines[1], "the client has no certificate") {
		t.Errorf("%q", lines)
	}
}

// A cause is logged once in logInterval, with the number of those that were not.
func TestHandshakeFailuresAreFolded(t *testing.T) {
	t.Parallel()
	h, f, now := &handshakeFailures{}, failure{"SSL", "x"}, time.Now()
	for i, c := range []struct {
		after time.Duration
		more  int
		ok    bool
	}{{0, 0, true}, {time.Second, 0, false}, {logInterval - 1, 0, false}, {logInterval, 2, true}, {2 * logInterval, 0, true}} {
		if more, ok := h.due(f, now.Add(c.after)); more != c.more || ok != c.ok {
			t.Errorf("%d: %d %v, want %d %v", i, more, ok, c.more, c.ok)
		}
	}
}
