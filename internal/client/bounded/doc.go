// SPDX-License-Identifier: Apache-2.0

// Package bounded decompresses fetched records in bounded memory. A fetch of a few kilobytes can hold gigabytes of records,
// and the limits of Kafka's protocol count only compressed bytes.
//
// A reader decompresses the batches of a response until its allowance is used up, and fetches the others again. The first batch
// may be larger than the allowance, so a reader always makes progress. NewClient does this for the consumers of franz-go, and
// Fetch for code that decodes a response itself. A test in docs/architecture checks that no reader goes without them.
//
// Read consumer.go first, which explains the mechanism. pool.go has the rules by which consumers share memory, and reader.go keeps a
// consumer whose caller waits for a peer from stopping the others.
package bounded
