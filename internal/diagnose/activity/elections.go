// SPDX-License-Identifier: Apache-2.0

package activity

// Election has the partitions of a topic with gregor.flush.replicas=all-but-one that have no leader for the same reason: the only
// running replica that can be elected may have lost its unflushed end.
type Election struct {
	Topic string `json:"topic"`
	// Partitions counts them, and First is the lowest.
	Partitions int   `json:"partitions"`
	First      int32 `json:"first"`
	// Candidate is the broker of that replica.
	Candidate int32 `json:"candidate"`
	// Awaited are the brokers of which one must return. It is empty if only an unclean election can give the partitions a leader.
	Awaited []int32 `json:"awaited,omitempty"`
}
