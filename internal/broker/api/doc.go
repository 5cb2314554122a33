// SPDX-License-Identifier: Apache-2.0

// Package api serves Kafka's requests. Package wire reads a request from the connection and calls
// API.Serve, which finds the route for the API key, checks the listener and the version, decodes
// the body, and calls the handler.
//
// Most handlers get requests and return responses of package kmsg. Before kmsg decodes a request,
// schema.go checks its size, because kmsg allocates arrays as long as the request claims. Produce
// and Fetch have their own parsers and encoders (codec.go). They allocate nothing unless they wait,
// and do not copy records.
//
// A handler runs on the reader goroutine of its connection and may block. The table of routes is
// immutable. State that outlives a request, such as a fetch session, belongs to its family. All
// families share the Memory.
//
// Read api.go first, then records.go as a small family, and then produce.go.
//
// # Terms
//
//   - A Route connects an API key and a range of versions with a handler.
//   - A family is a struct that serves related requests, such as Records. It reaches the packages
//     below through small interfaces. The families of this package do not call each other.
//   - A Call tells a handler the client, the listener and the version.
//   - A layout is a short description of a request's fields (schema.go).
//   - Rights are what the client's principal may do.
//   - Gregor's own requests, for example about backups, travel as tagged fields of Kafka's requests
//     (docs/formats/extensions.md).
//
// # Files
//
//   - Dispatch: api.go, call.go, later.go, access.go, senders.go, schema.go, codec.go,
//     versions.go, controller.go, partition.go.
//   - Memory: memory*.go, responses.go, admit*.go.
//   - Quotas: throttle*.go.
//   - Producing: produce*.go, producers.go.
//   - Fetching, by consumers, share consumers and followers: fetch*.go, share_fetch*.go,
//     flush_notice.go, read_check.go.
//   - Offsets of logs: offsets.go, records.go.
//   - The cluster: metadata.go, and brokers.go for the requests of brokers to the controller.
//   - Backups: backup.go.
//   - Security: sasl*.go, rights.go, audit.go.
//   - Observation: error_counts.go, reference.go.
//
// # Packages
//
// These packages have the other families. They import api, and not each other.
//
//   - admin serves topics, configs, the quorum, log directories, ACLs, users and telemetry.
//   - groups serves the coordinators of groups and transactions.
//
// Package all lists the families of all three packages, and apitest has fixtures for their tests.
package api

//go:generate go run ../../cli/gendocs apis ../../../docs/reference
