// SPDX-License-Identifier: Apache-2.0

package authn

import (
	"cmp"
	"crypto/tls"
	"errors"
	"net"

	"gregor/internal/broker/access/custom"
	"gregor/internal/broker/node/auditlog"
	"gregor/internal/protocol/wire"
)

// Secure implements wire.Config.Secure.
func (a *Authenticator) Secure(nc net.Conn, listener string) (net.Conn, string, error) {
	protocol := a.cfg.Live.Broker().Protocol(listener)
	secured, principal, err := a.acceptTLS(nc, listener)
	if errors.As(err, new(*tls.CertificateVerificationError)) {
		a.cfg.LoginFailed(nc.RemoteAddr(), listener, protocol, err)
	}
	if err != nil || a.cfg.Custom.PrincipalBuilder == nil || usesSASL(protocol) {
		return secured, principal, err
	}
	principal, err = a.cfg.Custom.Principal(connectionOf(secured, listener, "", cmp.Or(principal, wire.Anonymous)))
	if err != nil {
		a.cfg.LoginFailed(nc.RemoteAddr(), listener, protocol, err)
	}
	return secured, principal, err
}

// loginPrincipal implements api.SASL.Principal.
func (a *Authenticator) loginPrincipal(c *wire.Conn, mechanism, builtin string) (string, error) {
	if a.cfg.Custom.PrincipalBuilder == nil {
		return builtin, nil
	}
	return a.cfg.Custom.Principal(connectionOf(c.Transport(), c.Listener(), mechanism, builtin))
}

func connectionOf(nc net.Conn, listener, mechanism, principal string) custom.Connection {
	c := custom.Connection{Principal: principal, Host: auditlog.HostOf(nc.RemoteAddr()), Listener: listener, Mechanism: mechanism}
	if secured, ok := nc.(*tls.Conn); ok {
		state := secured.ConnectionState()
		c.TLS = &state
	}
	return c
}
