// SPDX-License-Identifier: Apache-2.0

//go:build !unix

package services

import "net"

// connectionPair returns the two ends of a connection without an address.
func connectionPair() (client, server net.Conn, err error) {
	client, server = net.Pipe()
	return client, server, nil
}
