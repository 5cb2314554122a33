// SPDX-License-Identifier: Apache-2.0

package node

import (
	"cmp"
	"crypto/tls"
	"errors"
	"net"

	"gregor/internal/broker/access/custom"
	"gregor/internal/protocol/wire"
)

// secure implements wire.Config.Secure.
func (n *Node) secure(nc net.Conn, listener string) (net.Conn, string, error) {
	protocol := n.live.Broker().Protocol(listener)
	secured, principal, err := n.acceptTLS(nc, listener)
	if errors.As(err, new(*tls.CertificateVerificationError)) {
		n.auditLogin(nc.RemoteAddr(), listener, protocol, err)
	}
	if err != nil || n.custom.PrincipalBuilder == nil || usesSASL(protocol) {
		return secured, principal, err
	}
	principal, err = n.custom.principal(connectionOf(secured, listener, "", cmp.Or(principal, wire.Anonymous)))
	if err != nil {
		n.auditLogin(nc.RemoteAddr(), listener, protocol, err)
	}
	return secured, principal, err
}

// loginPrincipal implements api.SASL.Principal.
func (n *Node) loginPrincipal(c *wire.Conn, mechanism, builtin string) (string, error) {
	if n.custom.PrincipalBuilder == nil {
		return builtin, nil
	}
	return n.custom.principal(connectionOf(c.Transport(), c.Listener(), mechanism, builtin))
}

func connectionOf(nc net.Conn, listener, mechanism, principal string) custom.Connection {
	c := custom.Connection{Principal: principal, Host: hostOf(nc.RemoteAddr()), Listener: listener, Mechanism: mechanism}
	if secured, ok := nc.(*tls.Conn); ok {
		state := secured.ConnectionState()
		c.TLS = &state
	}
	return c
}
