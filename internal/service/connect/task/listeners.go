// SPDX-License-Identifier: Apache-2.0

package task

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"gregor/connect"
	"gregor/internal/client"
)

// Listener is one of the broker in the worker's process. In a list, the inter-broker listener is the first.
type Listener struct {
	Protocol, Address string
	Mechanisms        []string
	Trust             map[string]string // the ssl.truststore.* properties of the broker's own clients
}

// atListener completes the properties of a client that logs in by itself at the worker's own broker. The worker's
// address of that broker is the one for nodes, which may not offer the login.
func atListener(p client.Properties, listeners []Listener) error {
	l, found := chooseListener(p, listeners)
	if !found {
		return fmt.Errorf("this server has no listener with the security.protocol %s; set another, or bootstrap.servers",
			cmp.Or(p["security.protocol"], "PLAINTEXT"))
	}
	p["bootstrap.servers"], p["security.protocol"] = l.Address, l.Protocol
	if p["sasl.mechanism"] == "" && len(l.Mechanisms) == 1 {
		p["sasl.mechanism"] = l.Mechanisms[0]
	}
	if len(connect.Config(p).Prefixed("ssl.truststore.")) == 0 {
		maps.Copy(p, l.Trust)
	}
	return nil
}

// chooseListener prefers the inter-broker listener if the client names its protocol, because stored connectors
// may depend on it.
func chooseListener(p client.Properties, listeners []Listener) (Listener, bool) {
	settings := connect.Config(p)
	protocol := strings.ToUpper(settings.String("security.protocol"))
	with := func(fits func(protocol string) bool) []Listener {
		return slices.DeleteFunc(slices.Clone(listeners), func(l Listener) bool { return !fits(l.Protocol) })
	}
	var candidates []Listener
	if protocol == "" && len(settings.Prefixed("sasl.")) > 0 {
		candidates = with(func(p string) bool { return strings.HasPrefix(p, "SASL_") })
		slices.Reverse(candidates)
	}
	if len(candidates) == 0 {
		candidates = with(func(p string) bool { return p == cmp.Or(protocol, "PLAINTEXT") })
	}
	if len(candidates) == 0 {
		return Listener{}, false
	}
	mechanism := strings.ToUpper(settings.String("sasl.mechanism"))
	offering := slices.IndexFunc(candidates, func(l Listener) bool { return slices.Contains(l.Mechanisms, mechanism) })
	return candidates[max(offering, 0)], true // If none offers the mechanism, the broker's refusal says so.
}

// Reach completes the properties of a client in another process, so that it connects to this node.
func (n NodeState) Reach(p client.Properties) error { return atListener(p, n.Listeners) }
