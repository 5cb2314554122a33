// SPDX-License-Identifier: Apache-2.0

package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"

	"gregor/internal/base/descriptors"
	"gregor/internal/broker/node/admin"
	"gregor/internal/broker/node/authn"
	"gregor/internal/protocol/accept"
)

// startAdmin serves metrics and health checks. It starts before the logs are opened, so that a
// long recovery can be observed.
func (n *Node) startAdmin(context.Context) (err error) {
	n.health.permissions = admin.ReportOpenPaths(n.live.Settings, n.registry, n.log)

	h := n.live.Broker().HTTP
	if h.Addr == "" {
		return nil
	}
	cfg := admin.Config{
		Addr: h.Addr, Fallback: !h.Asked, Pprof: h.Pprof, Gatherer: n.health.gatherer(),
		User: h.User, Password: h.Password, LoginFailed: n.metricsLoginFailed,
		InSync: n.inSync, MayStop: n.mayStop, NodeID: n.live.Broker().NodeID,
		Live: n.state.err, Ready: n.ready, Listen: n.listenForAdmin, Log: n.log,
		Failed: func(err error) { n.log.Error("metrics are no longer served", "error", err) },
	}
	if h.TLS {
		if cfg.TLS, err = n.authenticator.HTTPServerTLS(h.TLSListener); err != nil {
			return fmt.Errorf("gregor.http.listener: %w", err)
		}
	}
	s, err := admin.Start(cfg)
	if err != nil {
		return err
	}
	n.health.admin = s
	if s.Moved() {
		n.log.Info("the port of metrics is taken; a free one is used", "wanted", h.Addr, "addr", s.Addr())
	}
	admin.ReportExposure(n.live.Broker(), s.Addr(), n.registry, n.log, n.services.Services.NoteExposed)
	return nil
}

func (n *Node) metricsLoginFailed(remote string) {
	address, _ := netip.ParseAddrPort(remote) // It is that of a TCP connection.
	cause := errors.New("wrong user or password for metrics")
	n.audit.LoginFailed(net.TCPAddrFromAddrPort(address), authn.HTTPListener, "Basic", cause)
}

// listenForAdmin gives health checks the share of nodes, so that clients that leak connections do not
// get the process restarted.
func (n *Node) listenForAdmin(addr string) (net.Listener, error) {
	l, err := net.Listen("tcp", addr)
	if err != nil {
		return nil, err
	}
	return accept.Within(l, descriptors.Limit.Nodes, n.log), nil
}

func (n *Node) closeAdmin(ctx context.Context) {
	n.state.up.Store(false)
	if n.health.admin != nil {
		_ = n.health.admin.Close(ctx) // an error means that requests were cancelled
	}
}

// HTTPAddr is the address of metrics and health checks, "" if they are not served.
func (n *Node) HTTPAddr() string {
	if n.health.admin == nil {
		return ""
	}
	return n.health.admin.Addr()
}

var errStarting = errors.New("the node is starting or stopping")

// ready returns an error while clients are not served, or while a node that is only a controller knows no leader.
func (n *Node) ready() error {
	if err := n.state.err(); err != nil {
		return err
	}
	if err := n.self.entry.Founding.Waits(); err != nil {
		return err
	}
	if !n.state.up.Load() {
		return cmp.Or(n.self.entry.Founding.Excluded(n.cfg.Now()), errStarting)
	}
	if c := n.health.monitor.State().Blocked; c != nil {
		return errors.New(c.String())
	}
	if !n.live.Broker().IsBroker {
		if _, _, ok := n.quorum.leader(); !ok {
			return errors.New("the controllers have no leader")
		}
		return nil
	}
	if b := n.health.served.Image().Broker(n.live.Broker().NodeID); b == nil || b.Fenced {
		return errors.New("the broker is fenced")
	}
	return nil
}
