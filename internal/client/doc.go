// SPDX-License-Identifier: Apache-2.0

// Package client connects to a cluster as Java's clients do: it translates
// their properties (bootstrap.servers, security.protocol, sasl.*, ssl.*, and
// those of producers and consumers) into options of franz-go, with the same
// defaults, ranges and refusals, and adds what Java's clients do and franz-go
// does not: records larger than batch.size (Sender), topics that a record
// creates but a refresh does not (Producer), positions that are
// committed behind transactions' markers (Positions), and the wait for a
// coordinator that does not exist yet (AwaitCoordinators).
//
// Whatever is a client of the Kafka protocol uses it: Kafka's tools, gregor's
// own commands. It knows no command line; warnings go to a writer that the
// caller names.
package client
