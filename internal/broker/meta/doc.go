// SPDX-License-Identifier: Apache-2.0

// Package meta is the metadata of a cluster: its topics, partitions, brokers,
// controllers, settings and features. It defines the records of the metadata log, and
// the immutable Image that results from applying them.
//
// It does not decide on changes (meta/plan does), commit them (quorum) or present them
// to clients (api), and has no Kafka message types, clocks, locks, goroutines or
// randomness. The same records give the same Image on every node.
//
// A record holds the whole new state of what it names, such as a partition. So applying
// it involves no decision, and it can be read without the records before it. Each is
// framed as
//
//	+---------+---------+----------+- - - - - - - -+
//	| type    | version | length   | body          |
//	| uvarint | uvarint | uvarint  | length bytes  |
//	+---------+---------+----------+- - - - - - - -+
//
// docs/formats/metadata.md describes each body. An unknown type or version is an error:
// a node must not skip a change that it cannot read.
//
// Concurrency: an Image and everything reachable from it is never changed after With
// returned it, and may be read from any goroutine without a lock. With shares structure:
// the cost of a change does not grow with the cluster.
package meta
