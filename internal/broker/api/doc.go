// SPDX-License-Identifier: Apache-2.0

// Package api serves Kafka's requests. api.go has the table from API key to versions and handler.
// Each family of requests has a struct with small interfaces to the packages below, in a file of
// its own; families do not call each other.
//
// Most handlers get requests and return responses of package kmsg. Before kmsg decodes a request,
// schema.go checks its size, because kmsg allocates arrays as long as the request claims. Produce
// and Fetch have their own parsers and encoders (codec.go). They allocate nothing unless they wait,
// and do not copy records.
//
// Concurrency: a handler runs on the reader goroutine of its connection and may block. The table is
// immutable. State that outlives a request belongs to the families: fetch sessions, and Memory,
// which all families share.
package api

//go:generate go run ../../cli/gendocs apis ../../../docs/reference
