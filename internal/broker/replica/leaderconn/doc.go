// SPDX-License-Identifier: Apache-2.0

// Package leaderconn is the network connection of a follower to a leader. It implements replica.Source
// with Kafka's Fetch, version 17, and our own request FlushNotice (docs/formats/replication.md).
//
// Records are not copied: those of a response point into its frame, which Release releases.
//
// A Conn has two connections, because a fetch may wait at the leader and responses are in the order
// of the requests. Each has one request at a time.
package leaderconn
