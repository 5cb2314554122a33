// SPDX-License-Identifier: Apache-2.0

// Package probe tells whether the process of another node runs, by opening a TCP
// connection to its port.
package probe

import (
	"context"
	"net"
	"syscall"

	"gregor/internal/base/sockerr"
)

// Outcome of a connection attempt.
type Outcome int

const (
	Unknown     Outcome = iota // a time-out, a reset or another error: the process may run
	Listening                  // the connection was accepted
	Refused                    // the host answers, and no process listens
	Unreachable                // this machine has no route to addresses of that family
)

// DialFunc opens a connection.
type DialFunc = func(ctx context.Context, addr string) (net.Conn, error)

// Port connects to addr by dial and closes the connection at once. A nil dial is TCP:
// then all addresses of the host are tried.
func Port(ctx context.Context, dial DialFunc, addr string) Outcome {
	if dial != nil {
		return connect(ctx, dial, addr)
	}
	host, port, err := net.SplitHostPort(addr)
	if err != nil {
		return Unknown
	}
	ips, err := net.DefaultResolver.LookupHost(ctx, host)
	if err != nil {
		return Unknown
	}
	var d net.Dialer
	tcp := func(ctx context.Context, addr string) (net.Conn, error) { return d.DialContext(ctx, "tcp", addr) }
	return connectAll(ctx, tcp, ips, port)
}

// connectAll tries the addresses of one host. The process may listen on any of them,
// so the outcome is Refused only if all refuse, except those without a route.
func connectAll(ctx context.Context, dial DialFunc, ips []string, port string) Outcome {
	all := Unreachable
	for _, ip := range ips {
		switch o := connect(ctx, dial, net.JoinHostPort(ip, port)); o {
		case Refused:
			all = Refused
		case Unreachable:
		default:
			return o
		}
	}
	return all
}

func connect(ctx context.Context, dial DialFunc, addr string) Outcome {
	c, err := dial(ctx, addr)
	switch {
	case err == nil:
		_ = c.Close()
		return Listening
	case sockerr.Is(err, syscall.ECONNREFUSED):
		return Refused
	case sockerr.Is(err, syscall.ENETUNREACH), sockerr.Is(err, syscall.EADDRNOTAVAIL), sockerr.Is(err, syscall.EAFNOSUPPORT):
		return Unreachable
	}
	return Unknown
}
