// SPDX-License-Identifier: Apache-2.0

package balance

import (
	"slices"
	"strings"
)

// Kafka's throttle of replication is two rates of each broker, and two lists of the replicas of a topic to which they apply.
const (
	LeaderRate       = "leader.replication.throttled.rate"
	FollowerRate     = "follower.replication.throttled.rate"
	LeaderReplicas   = "leader.replication.throttled.replicas"
	FollowerReplicas = "follower.replication.throttled.replicas"
)

// TemporaryMark is an entry of FollowerReplicas which says that the topic's throttle ends with its moves. Whoever finds it
// afterwards may remove the throttle, so it does not depend on the process that has set it. The entry names a partition that
// cannot exist, which Kafka and earlier releases accept and ignore.
const TemporaryMark = "2147483647:2147483647"

// IsTemporary tells whether a value of FollowerReplicas has the TemporaryMark.
func IsTemporary(list string) bool {
	return slices.ContainsFunc(strings.Split(list, ","), func(entry string) bool { return strings.TrimSpace(entry) == TemporaryMark })
}

// Throttle describes a topic that lists throttled replicas.
type Throttle struct {
	Topic     string
	Temporary bool
	// InUse is set if a partition of the topic is being moved, or is about to be.
	InUse bool
}

// FinishedThrottles returns the topics whose throttles are to be removed, and whether the rates of all brokers go with them.
// The rates stay while a throttle is in use: whoever ends that one removes them.
func FinishedThrottles(all []Throttle) (topics []string, withRates bool) {
	for _, t := range all {
		if t.Temporary && !t.InUse {
			topics = append(topics, t.Topic)
		}
	}
	return topics, len(topics) > 0 && !slices.ContainsFunc(all, func(t Throttle) bool { return t.InUse })
}
