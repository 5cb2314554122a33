// SPDX-License-Identifier: Apache-2.0

package events

import (
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"sync"

	"gregor/internal/service/httpd"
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

// budget limits the bytes of the requests in progress. One network gets at most half. A larger request runs alone.
//
// Concurrency: guarded by mu.
type budget struct {
	limit int
	// largest is the most that one request may take.
	largest int

	mu        sync.Mutex
	used      int
	byNetwork map[netip.Prefix]int
}

func newBudget(limit int) *budget {
	return &budget{limit: limit, largest: limit / 2, byNetwork: map[netip.Prefix]int{}}
}

// add changes the use of a network for a request that holds some bytes, and returns false if there is no room.
func (b *budget) add(network netip.Prefix, held, n int) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	own := b.byNetwork[network] + n
	if alone := b.used == held; n > 0 && !alone && (b.used+n > b.limit || own > b.limit/2) {
		return false
	}
	b.used, b.byNetwork[network] = b.used+n, own
	if own == 0 {
		delete(b.byNetwork, network)
	}
	return true
}

// reservation is the part of a budget that one request holds. It grows in steps, to take the lock seldom.
type reservation struct {
	budget     *budget
	network    netip.Prefix
	used, held int
}

const reservationStep = 8 << 10

func (r *reservation) grow(n int) error {
	r.used += n
	if r.used <= r.held {
		return nil
	}
	wanted := r.used + reservationStep
	if wanted > r.budget.largest {
		return httpd.Errorf(http.StatusRequestEntityTooLarge, "The request results in more than %d bytes; send smaller batches", r.budget.largest)
	}
	if !r.budget.add(r.network, r.held, wanted-r.held) {
		return errUnavailable
	}
	r.held = wanted
	return nil
}

// reuse makes n bytes available to the next calls of grow. They stay reserved.
func (r *reservation) reuse(n int) { r.used -= n }

func (r *reservation) release() { r.budget.add(r.network, r.held, -r.held) }
