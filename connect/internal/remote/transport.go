// SPDX-License-Identifier: Apache-2.0

package remote

import (
	"context"
	"crypto/tls"
	"net"
	"net/http"
	"time"

	"gregor/connect"
)

// Transport returns an HTTP transport for any number of hosts, with the worker's access rules and the ssl.* properties.
func Transport(access connect.Access, c connect.Config) (*http.Transport, error) {
	dialTLS := func(ctx context.Context, network, address string) (net.Conn, error) {
		host, _, _ := net.SplitHostPort(address)
		config, err := TLS(access, c, "", host)
		if err != nil {
			return nil, err
		}
		conn, err := access.DialContext(ctx, network, address)
		if err != nil {
			return nil, err
		}
		ctx, cancel := context.WithTimeout(ctx, 30*time.Second)
		defer cancel()
		secure := tls.Client(conn, config)
		if err := secure.HandshakeContext(ctx); err != nil {
			_ = conn.Close()
			return nil, err
		}
		return secure, nil
	}
	_, err := TLS(access, c, "", "") // This reports unreadable stores now.
	return &http.Transport{DialContext: access.DialContext, DialTLSContext: dialTLS, IdleConnTimeout: 90 * time.Second}, err
}
