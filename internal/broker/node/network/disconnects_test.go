// SPDX-License-Identifier: Apache-2.0

package network

import (
	"bytes"
	"errors"
	"log/slog"
	"strings"
	"testing"

	"gregor/internal/protocol/wire"
)

func TestDisconnectsAreLoggedOnce(t *testing.T) {
	t.Parallel()
	reason := errors.New("the reason")
	for _, c := range []struct {
		event wire.Event
		want  string // "": no line
	}{
		{wire.Event{Kind: wire.BadRequest, Err: &wire.UnknownAPIError{Key: 2}}, "ListOffsets version 0 is not served"},
		{wire.Event{Kind: wire.BadRequest, Err: &wire.UnknownAPIError{Key: 999}}, "unknown"},
		{wire.Event{Kind: wire.BadRequest, Err: &wire.FrameSizeError{Size: 2, Max: 1}}, "socket.request.max.bytes"},
		{wire.Event{Kind: wire.BadRequest, Err: reason}, "malformed"},
		{wire.Event{Kind: wire.HandlerClose, Key: 3, Err: reason}, "refused: Metadata"},
		{wire.Event{Kind: wire.NoLogin}, "SASL"},
		{wire.Event{Kind: wire.SessionOver}, "session expired"},
		{wire.Event{Kind: wire.SlowSender}, "too slowly"},
		{wire.Event{Kind: wire.SlowReader}, "did not read"},
		{wire.Event{Kind: wire.Overload}, "memory"},
		{wire.Event{Kind: wire.Refused}, "too many connections"},
		{wire.Event{Kind: wire.IdleClosed}, ""},
		{wire.Event{Kind: wire.HandlerClose, Key: 3}, ""},
		{wire.Event{Kind: wire.HandlerClose, Key: 36, Err: reason}, ""},
	} {
		var out bytes.Buffer
		d := &disconnectLog{log: slog.New(slog.NewTextHandler(&out, nil))}
		d.add(c.event)
		d.add(c.event)
		wantLines := min(len(c.want), 1)
		if strings.Count(out.String(), "\n") != wantLines || !strings.Contains(out.String(), c.want) {
			t.Errorf("twice %+v logs %q, want %d lines with %q", c.event, out.String(), wantLines, c.want)
		}
	}
}
