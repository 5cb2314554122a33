// SPDX-License-Identifier: Apache-2.0

// Package wire is the network layer of Kafka's protocol. It accepts connections, reads requests,
// passes each to a Handler, and writes the responses in the order of the requests. It knows request
// headers, but not request bodies.
//
// Invariants:
//   - A connection's responses are in the order of its requests.
//   - Further requests are read while a response is pending only if Pending.ReadOn allows it.
//   - Reply or Cancel is called once for every Pending, and Release once for every Reply's Owner.
//     Every buffer returns to the pool.
//   - Config.BufferBytes, what Config.Borrows allows, and one huge frame bound the memory of all
//     connections. A connection without a request holds no buffer.
//
// Concurrency: there is one goroutine for each listener and for each connection, another for a
// connection with pending responses, and one that closes connections after timeouts. Close stops
// all of them and waits for them. While a lock of this package is held, only the memory budget takes another.
// docs/architecture/connection.md has an overview; header.go and output.go describe the formats.
package wire
