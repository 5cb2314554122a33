// SPDX-License-Identifier: Apache-2.0

// Package raw sends the same requests to Apache Kafka and to Gregor and
// compares the answers field by field. The requests are made from the types of
// kmsg: every API in every version, with ordinary and with unusual values.
// Differences that remain on purpose stand in one table, from which a part of
// docs/reference/differences.md is made.
package raw

//go:generate go run ./gendocs ../../docs/reference/differences.md
