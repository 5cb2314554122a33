// SPDX-License-Identifier: Apache-2.0

package events

import (
	"net/http"
	"net/netip"
	"slices"
	"strings"
)

// senderOf returns the address of a request's sender. X-Forwarded-For is read from its end, as far as
// trusted proxies have written it.
func senderOf(r *http.Request, proxies []netip.Prefix) netip.Addr {
	sender := parseAddress(r.RemoteAddr)
	forwarded := strings.Join(r.Header["X-Forwarded-For"], ",")
	for slices.ContainsFunc(proxies, func(p netip.Prefix) bool { return p.Contains(sender) }) {
		comma := strings.LastIndexByte(forwarded, ',')
		previous := parseAddress(strings.TrimSpace(forwarded[comma+1:]))
		if !previous.IsValid() {
			break
		}
		sender, forwarded = previous, forwarded[:max(comma, 0)]
	}
	return sender
}

func parseAddress(s string) netip.Addr {
	withPort, err := netip.ParseAddrPort(s)
	address := withPort.Addr()
	if err != nil {
		address, _ = netip.ParseAddr(s)
	}
	return address.Unmap().WithZone("")
}

// networkOf returns the /24 or /48 of an address. Limits apply to it, because one sender can have all of it.
func networkOf(a netip.Addr) netip.Prefix {
	if a.Is4() {
		return netip.PrefixFrom(a, 24).Masked()
	}
	return netip.PrefixFrom(a, 48).Masked()
}
