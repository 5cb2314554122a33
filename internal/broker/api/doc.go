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
//   - A family is a struct that serves related requests, such as Topics. It reaches the packages
//     below through small interfaces. Families do not call each other.
//   - A Call tells a handler the client, the listener and the version.
//   - A layout is a short description of a request's fields (schema.go).
//   - Rights are what the client's principal may do.
//   - Gregor's own requests, for example about backups, travel as tagged fields of Kafka's requests
//     (docs/formats/extensions.md).
//
// # Files
//
//   - Dispatch: api.go, call.go, access.go, senders.go, schema.go, codec.go, versions.go,
//     controller.go, partition.go.
//   - Memory: memory*.go, responses.go, admit*.go.
//   - Quotas: throttle*.go, client_quotas.go.
//   - Producing: produce*.go.
//   - Fetching, by consumers and by followers: fetch*.go, flush_notice.go.
//   - Offsets of logs: offsets.go, leader_offsets.go, records.go.
//   - Groups: groups*.go, consumer_groups.go, streams_groups.go, share_*.go, offsets_group.go,
//     linger.go, coordinator_problems.go.
//   - Transactions: txn*.go, offsets_txn.go.
//   - Topics and the cluster: metadata.go, topics.go, configs*.go, cluster.go, elect.go, brokers.go,
//     voters.go.
//   - Log directories, and the private requests that they carry: logdirs*.go, backup.go, links.go.
//   - Security: sasl*.go, rights.go, acls.go, scram_users.go, tokens.go, audit.go.
//   - Observation: error_counts.go, telemetry.go, reference.go.
package api

//go:generate go run ../../cli/gendocs apis ../../../docs/reference
