// SPDX-License-Identifier: Apache-2.0

// Package internaltopic has the names of Kafka's internal topics.
package internaltopic

const (
	Offsets      = "__consumer_offsets"  // consumer groups and their offsets
	Transactions = "__transaction_state" // transactional ids
	ShareState   = "__share_group_state" // delivery state of share groups
	Metadata     = "__cluster_metadata"  // the metadata log
)

// Is tells whether a topic is internal: Metadata marks it, and clients must not write to it. As in
// Kafka, the metadata log is not an internal topic, because it is not a topic of the cluster.
func Is(topic string) bool {
	return topic == Offsets || topic == Transactions || topic == ShareState
}
