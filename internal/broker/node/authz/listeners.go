// SPDX-License-Identifier: Apache-2.0

package authz

import (
	"fmt"
	"net"
	"slices"
	"strings"

	"gregor/internal/config"
	"gregor/internal/protocol/wire"
)

// CheckNodeRights fails if the nodes would refuse each other, because they do not log in and
// User:ANONYMOUS is no super user. The entries that could help are in the log that a node has yet to
// read from the others. Package config checks nodes that log in.
func CheckNodeRights(b *config.Broker) error {
	listener := b.ControllerListener()
	alone := len(b.QuorumVoters) < 2 && len(b.QuorumBootstrap) == 0
	if !b.Security.Authorizer || alone || b.Protocol(listener) != "PLAINTEXT" || slices.Contains(b.Security.SuperUsers, wire.Anonymous) {
		return nil
	}
	return fmt.Errorf("super.users: nodes are %s at the controllers' listener %s, because they do not authenticate there, so it must be a super user; better use a listener with SSL or SASL", wire.Anonymous, listener)
}

// OpenListeners returns the listeners whose clients may do everything in spite of access control,
// because they do not log in and User:ANONYMOUS is a super user.
func OpenListeners(b *config.Broker) (names []string) {
	if !b.Security.Authorizer || !slices.Contains(b.Security.SuperUsers, wire.Anonymous) {
		return nil
	}
	forClients := func(l config.Listener) bool { return !l.Controller && l.Name != b.InterBrokerListener }
	separate := slices.ContainsFunc(b.Listeners, forClients) // else clients use the listener of the brokers
	for _, l := range b.Listeners {
		if !l.Controller && l.Protocol == "PLAINTEXT" && (forClients(l) || !separate) {
			names = append(names, l.Name)
		}
	}
	return names
}

// ExposedListeners returns the listeners that other machines reach and that have neither a login nor
// access control.
func ExposedListeners(b *config.Broker) (names []string) {
	if b.Security.Authorizer {
		return nil
	}
	for _, l := range b.Listeners {
		ip := net.ParseIP(l.Host)
		local := l.Host == "localhost" || (ip != nil && ip.IsLoopback())
		login := strings.HasPrefix(l.Protocol, "SASL_") || (l.Protocol == "SSL" && b.TLS(l.Name).ClientAuth == config.ClientAuthRequired)
		if !local && !login {
			names = append(names, l.Name)
		}
	}
	return names
}
