// SPDX-License-Identifier: Apache-2.0

package network

import (
	"context"
	"log/slog"
	"maps"
	"net/netip"
	"slices"
	"time"

	"gregor/internal/config"
	"gregor/internal/protocol/wire"
)

// lookupTimeout bounds all lookups for one value of max.connections.per.ip.overrides. Other changes of the metadata wait for them.
const lookupTimeout = 2 * time.Second

// Lookup returns the addresses of a host name. It has the signature of net.Resolver.LookupNetIP.
type Lookup func(ctx context.Context, network, host string) ([]netip.Addr, error)

// AddressLimits converts max.connections.per.ip.overrides, which may have host names and any spelling of an address, to limits by
// the address of a connection. As in Kafka, names are looked up at the start and when the setting changes.
//
// Concurrency: calls of Of must not overlap.
type AddressLimits struct {
	Lookup Lookup
	Log    *slog.Logger

	written, resolved map[string]int // of the last call
}

// Of returns Limits(b) with the overrides resolved.
func (a *AddressLimits) Of(b *config.Broker) wire.Limits {
	limits := Limits(b)
	if !maps.Equal(a.written, limits.PerIP) {
		a.written, a.resolved = limits.PerIP, a.resolve(limits.PerIP)
	}
	limits.PerIP = a.resolved
	return limits
}

// resolve gives an entry with an address precedence over an entry with a name for that address.
func (a *AddressLimits) resolve(written map[string]int) map[string]int {
	ctx, cancel := context.WithTimeout(context.Background(), lookupTimeout)
	defer cancel()

	byName, byAddress := map[string]int{}, map[string]int{}
	for _, host := range slices.Sorted(maps.Keys(written)) {
		if address, err := netip.ParseAddr(host); err == nil {
			byAddress[address.Unmap().String()] = written[host]
			continue
		}

		addresses, err := a.Lookup(ctx, "ip", host)
		if err != nil {
			a.Log.Warn("an entry of max.connections.per.ip.overrides is ignored, because its host is not found", "host", host, "error", err)
		}
		for _, address := range addresses {
			byName[address.Unmap().String()] = written[host]
		}
	}
	maps.Copy(byName, byAddress)
	return byName
}
