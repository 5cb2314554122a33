// SPDX-License-Identifier: Apache-2.0

package wire

import "net"

// Identity is the client of a connection and its listener. It is immutable: a connection gets a new
// one when its client has authenticated, so that requests read it without an allocation.
type Identity struct {
	Principal string // in Kafka's notation; Anonymous without authentication
	Host      string // the address without port, in Kafka's notation: "/127.0.0.1"
	Listener  string // the name of the listener that accepted the connection
	// TokenAuthenticated: by a delegation token.
	TokenAuthenticated bool
	// Groups are those of the client's OAuth token, sorted and without duplicates.
	Groups []string
	// ByService is set if a service of a node has opened the connection in the name of the principal.
	ByService bool
}

// Anonymous is the principal of a connection without authentication.
const Anonymous = "User:ANONYMOUS"

func identityOf(remote net.Addr, listener string) *Identity {
	host := "/" + hostWithoutPort(remote)
	if t, ok := remote.(*net.TCPAddr); ok && t.Zone != "" {
		host += "%" + t.Zone
	}
	return &Identity{Principal: Anonymous, Host: host, Listener: listener}
}
