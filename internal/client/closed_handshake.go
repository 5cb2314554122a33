// SPDX-License-Identifier: Apache-2.0

package client

import (
	"context"
	"errors"
	"io"
	"net"
	"sync/atomic"
)

var errHandshakeClosed = errors.New("the peer has closed the connection during the TLS handshake")

// retryClosedHandshakes treats a closed handshake like a refused connection, once TLS has worked with this cluster.
// A load balancer closes connections while its broker restarts. franz-go would take that for a listener without TLS,
// and fail the records at once.
func retryClosedHandshakes(dial DialFunc) DialFunc {
	var worked atomic.Bool
	return func(ctx context.Context, network, addr string) (net.Conn, error) {
		conn, err := dial(ctx, network, addr)
		if err == nil {
			worked.Store(true)
		}
		if errors.Is(err, io.EOF) && worked.Load() {
			return nil, &net.OpError{Op: "dial", Net: network, Addr: dialledAddress(addr), Err: errHandshakeClosed}
		}
		return conn, err
	}
}

type dialledAddress string

func (dialledAddress) Network() string  { return "tcp" }
func (a dialledAddress) String() string { return string(a) }
