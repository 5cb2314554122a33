// SPDX-License-Identifier: Apache-2.0

package connect

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
	"time"
)

const dialTimeout = 10 * time.Second // for each address of a host

// DialContext connects to an address like net.Dialer, but refuses link-local addresses that
// [Access.LinkLocal] does not list, because clouds serve credentials there. A host name is resolved
// once, and only the checked addresses are dialed. A Unix socket is checked with
// [Access.CheckPath].
func (a Access) DialContext(ctx context.Context, network, address string) (net.Conn, error) {
	dial := a.Dial
	if dial == nil {
		dial = (&net.Dialer{Timeout: dialTimeout}).DialContext
	}
	if strings.HasPrefix(network, "unix") {
		if err := a.CheckPath(address); err != nil {
			return nil, err
		}
		return dial(ctx, network, address)
	}
	host, port, err := net.SplitHostPort(address)
	if err != nil {
		return nil, err
	}
	addrs, err := a.resolve(ctx, cmp.Or(host, "localhost"))
	if err != nil {
		return nil, err
	}
	var first error
	for _, addr := range addrs {
		if !a.allows(addr) {
			continue
		}
		conn, err := dial(ctx, network, net.JoinHostPort(addr.Unmap().String(), port))
		if err == nil {
			return conn, nil
		}
		first = cmp.Or(first, err)
	}
	if first != nil {
		return nil, first
	}
	return nil, Permanent(fmt.Errorf("connecting to %s is %w: %v is link-local; list it in gregor.connect.link.local to allow it", address, ErrNotAllowed, addrs))
}

func (a Access) resolve(ctx context.Context, host string) ([]netip.Addr, error) {
	if addr, err := netip.ParseAddr(host); err == nil {
		return []netip.Addr{addr}, nil
	}
	if a.Lookup != nil {
		return a.Lookup(ctx, host)
	}
	return net.DefaultResolver.LookupNetIP(ctx, "ip", host)
}

func (a Access) allows(addr netip.Addr) bool {
	addr = addr.WithZone("").Unmap()
	// EC2's IPv6 metadata services are local to the link in effect, though not by their prefix.
	restricted := addr.IsLinkLocalUnicast() || addr.IsLinkLocalMulticast() || netip.MustParsePrefix("fd00:ec2::/64").Contains(addr)
	return !restricted || slices.ContainsFunc(a.LinkLocal, func(p netip.Prefix) bool { return p.Contains(addr) })
}
