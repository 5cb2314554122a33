// SPDX-License-Identifier: Apache-2.0

// Package peer sends requests to other nodes. A Peer has one address and at most one connection, on
// which it pipelines requests; the responses are in the order of the requests. A Pool has a Peer
// for each node id.
//
// The package knows frames and headers, whose formats package wire describes, but no request
// bodies. It never retries a request, because only the caller knows whether that is safe.
//
// Invariants:
//   - A response belongs to the request with the same correlation id. One that is out of order ends
//     the connection.
//   - A request without a response within its timeout ends the connection, because all later
//     requests would wait too. Config.StallTimeout prevents that a caller with a short timeout ends a
//     connection that others use.
//   - With Config.Check, no request is sent before the node at the other end has said who it is.
//   - A frame above Config.MaxFrame ends the connection before memory is allocated for it.
//
// Concurrency: any number of goroutines may call Do. Up to Config.InFlight requests wait for their
// responses; further ones wait to be sent. Each connection has a reader goroutine, which Close ends
// and waits for. Peer.lock is a channel and not a mutex, because it is held while a request is
// written, and a simulation's clock does not advance while a goroutine waits for a mutex.
package peer
