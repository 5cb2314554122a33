// SPDX-License-Identifier: Apache-2.0

package network

import (
	"errors"
	"log/slog"
	"net"
	"testing"

	"gregor/internal/config"
	"gregor/internal/protocol/wire"
	"gregor/internal/testing/assert"
)

// A node closes its listeners before its server, so the server sees the same error in both cases.
func TestAClosedListenerIsAFailureUnlessTheNodeStops(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		close func(*Listeners)
		want  error
	}{
		"the node stops":           {(*Listeners).Close, nil},
		"something else closes it": {func(s *Listeners) { _ = s.all()[0].Close() }, net.ErrClosed},
	} {
		t.Run(name, func(t *testing.T) {
			live := config.NewLive(assert.Must(config.Load(config.Options{SingleNode: true})))
			var failure error
			listeners := NewListeners(live, nil, func(err error) { failure = err }, slog.New(slog.DiscardHandler))
			listeners.add(assert.Must(net.Listen("tcp", "127.0.0.1:0")), "PLAINTEXT", false)
			server := wire.NewServer(wire.Config{})
			defer func() { _ = server.Close(t.Context()) }()
			listeners.Serve(server)

			c.close(listeners)
			listeners.Wait()
			if !errors.Is(failure, c.want) {
				t.Errorf("the node's failure is %v, want %v", failure, c.want)
			}
		})
	}
}
