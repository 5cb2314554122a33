// SPDX-License-Identifier: Apache-2.0

// Package transport carries Raft's messages between voters, with private requests of the Kafka
// protocol. It depends neither on the content of the messages nor on who votes, and looks up a
// voter's address for each connection.
//
// Sending never blocks: each voter has a bounded queue and a goroutine, so that a slow or stopped
// one does not delay the others. Messages that do not fit in the queue, or are not answered in
// time, are dropped and reported to Raft, which repeats them if necessary. Snapshots are sent
// separately, in chunks, one at a time to each voter.
//
// Requests contain the cluster id, and a node of another cluster refuses them. A node that gets a
// message for another voter closes the connection.
//
// Key 32000, step: messages, in order.
//
//	format u8 = 0 | cluster string | count uvarint | count times: message bytes
//
// Key 32002, chunk: a part of the snapshot in a message.
//
//	format u8 = 0 | cluster string | from u64 | to u64 | index u64 | term u64
//	| size uvarint | at uvarint | piece bytes | message bytes
//
// The last chunk has the message, without the snapshot's data; in the others it is empty. A chunk
// with at = 0 starts a new snapshot.
//
// The response to both:
//
//	format u8 = 0 | code u8 | text string
//	code: 0 accepted, 1 another cluster, 2 not ready, 3 out of order (send it from the start)
//
// Integers are big-endian; a string or bytes is a uvarint length and so many
// bytes.
//
// When the connection to the leader closes, the leader is dialled. If its host refuses the
// connection, Raft is notified that its process has ended (probe.go).
//
// Concurrency: a leaf mutex for the table of links and one for each link's queue. A link has one
// goroutine for messages, one for a snapshot while it is sent, and one while a leader is probed;
// Close ends and waits for them.
package transport
