// SPDX-License-Identifier: Apache-2.0

package config

import "strings"

// Scope says what a topic setting describes, and so decides which copies of the topic take the
// setting. Each row of the topic table has exactly one scope. Scopes are bits, so several make a set.
//
// Each row of the topic table has a scope, such as policy, cluster, move or log state. A new setting therefore
// needs no change in the code that copies topics, and a test fails for a row without a scope.
type Scope uint8

const (
	// PolicyScope is for the rules about a topic's records, such as retention.ms.
	PolicyScope Scope = 1 << iota
	// ClusterScope is for the way in which one cluster stores the topic, such as min.insync.replicas.
	ClusterScope
	// MoveScope is for the throttles that a move of replicas sets for its duration.
	MoveScope
	// ProtectionScope is for an operator's ban on deleting the topic's records in this cluster.
	ProtectionScope
	// FenceScope is for an operator's ban on writing to the topic.
	FenceScope
	// LogStateScope is for facts about particular offsets, which hold only in a copy with the same offsets.
	LogStateScope
)

// The scopes that each kind of copy takes. MirrorMaker has Kafka's configurable list instead.
const (
	// NewTopicScopes are taken by an empty topic that is created like another topic.
	NewTopicScopes = PolicyScope | ClusterScope | ProtectionScope
	// MirrorScopes are kept equal to the source by a link.
	MirrorScopes = PolicyScope | LogStateScope
	// RecoveredScopes are taken by a topic that is restored from a backup, or adopted from kept logs.
	RecoveredScopes = PolicyScope | ClusterScope | ProtectionScope | FenceScope | LogStateScope
	// DeclaredScopes are written by gregor export, and removed by gregor apply if the file leaves them
	// out. Of the other scopes, gregor export writes only the settings that are true.
	DeclaredScopes = PolicyScope | ClusterScope
)

// Includes reports whether a topic setting has one of the scopes of s.
func (s Scope) Includes(setting string) bool { return s&scopeOf(setting) != 0 }

// scopeOf also answers for the settings that only another kind of cluster knows.
func scopeOf(setting string) Scope {
	if p := Topics.Lookup(setting); p != nil {
		return p.Scope
	}
	if strings.HasPrefix(setting, "remote.") || strings.HasPrefix(setting, "local.retention.") {
		return ClusterScope
	}
	return PolicyScope
}
