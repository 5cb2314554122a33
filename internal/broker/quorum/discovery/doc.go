// SPDX-License-Identifier: Apache-2.0

// Package discovery creates a cluster from nodes that know each other's addresses, or finds the
// existing one. The nodes exchange handshakes (private key 32010): their ids, and how their
// cluster was created.
//
// A list of static voters contains node ids, but a voter in Raft is a node with its directory,
// whose random id the others do not know at first. So the static voter with the lowest id
// creates the cluster, once every other one has answered in one round that it belongs to none.
// The others join with their next handshake. No node votes before, and no second cluster is
// created afterwards:
//
//   - A node creates a cluster only if no other static voter belongs to one. A node that has
//     joined a cluster, and has not lost its disk since, prevents it.
//   - An empty node joins the cluster that a handshake names. If its directory is among the
//     initial voters it votes, but only if it certainly has not voted before: its directory
//     never belonged to a cluster, or since its start it has seen that the first voter belonged
//     to none. Otherwise it has lost its log (ErrMetadataLogLost) and needs a new directory id.
//   - If its directory is not among the voters, the node is an observer until it is added.
//   - A node that knows that it has lost its log (Config.Lost) creates no cluster, and does not
//     answer handshakes until it has found one, so that the others wait for it.
//
// Differs from Kafka: a static quorum starts when all its voters are running, not a majority.
// Therefore a voter that lost its disk can be told from a new one. In Kafka it can vote again
// with an empty log, and committed records can be lost.
//
// The same handshakes find voters whose addresses have changed; see Locator.
//
// A handshake, and its answer:
//
//	format u8 = 0 | node uvarint | directory 16 | incarnation 16 | cluster string
//	| bootstrapped u8 | initial voters | current voters | refusal string
//
// A request has the sender's founding in the place of the refusal. The answer to such a request is of format 1, and ends
// with the founding as a varint. A node that takes over from Kafka answers in format 2, which adds the epoch (i32) and the end (i64)
// of its copy of Kafka's metadata; see takeover.go.
//
// The format of voters is described in package quorum.
//
// Concurrency: Discovery has a leaf mutex. One goroutine calls Run, which sends the handshakes of
// a round on a goroutine each.
package discovery
