// SPDX-License-Identifier: Apache-2.0

package client

import (
	"context"
	"errors"
	"io"
	"net"
	"testing"
)

func TestClosedHandshakeIsRetriedOnceTLSHasWorked(t *testing.T) {
	var result error
	dial := retryClosedHandshakes(func(context.Context, string, string) (net.Conn, error) { return nil, result })
	other := errors.New("unknown authority")
	for i, c := range []struct{ result, want error }{{io.EOF, io.EOF}, {nil, nil}, {io.EOF, errHandshakeClosed}, {other, other}} {
		result = c.result
		if _, err := dial(t.Context(), "tcp", "broker:9092"); !errors.Is(err, c.want) {
			t.Errorf("attempt %d: got %v, want %v", i, err, c.want)
		}
	}
}
