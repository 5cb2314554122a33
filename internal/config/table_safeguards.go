// SPDX-License-Identifier: Apache-2.0

package config

import (
	"slices"
	"strconv"
	"strings"
)

// TopicProtected is the topic property that protects a topic from deletion and trimming.
const TopicProtected = "gregor.protected"

// AbandonFounding is the broker property by which an operator gives up an earlier founding of the cluster.
const AbandonFounding = "gregor.founding.abandon"

// ClusterNodes is the broker property with the number of nodes for which the cluster was founded.
const ClusterNodes = "gregor.cluster.nodes"

// HoldRetention is the broker property that stops the removal of records until an operator has checked the settings.
const HoldRetention = "gregor.retention.hold"

// protectedRows are shown only when they are set, because Kafka lacks them.
var protectedRows = []Property{
	{
		Name: TopicProtected, Type: Boolean, Default: "false", Importance: Medium, Mode: ClusterWide, Listing: OnlyWhenSet,
		Scope: ProtectionScope,
		Doc:   "Refuse with POLICY_VIOLATION to delete the topic, to delete its records, and to shorten its retention. The brokers' defaults of `retention.ms` and `retention.bytes` do not apply to it.",
	},
}

var foundingRows = []Property{
	{
		Name: ClusterNodes, Type: Int, Default: "0", Importance: Low, Valid: atLeast(0),
		Doc: "The number of nodes that are both brokers and voters, as `gregor server --secure --nodes` sets it. The controllers with the node ids from 1 to this number become voters by themselves, and the cluster is not healthy with fewer brokers or voters. 0: none.",
	},
	{
		Name: AbandonFounding, Type: Long, Default: "0", Importance: Low, Valid: atLeast(0),
		Doc: "The number of an earlier incarnation of this cluster whose metadata are given up, from the message of a node that waits. A node of that incarnation joins the present one, and keeps its logs for `gregor cluster kept adopt`. 0: none.",
	},
	{
		Name: HoldRetention, Type: Boolean, Default: "false", Importance: Low, Mode: ClusterWide,
		Doc: "Remove no records by retention or compaction, except from internal topics, and let no backup point expire. A repair of the metadata sets it, because it may have undone a longer retention.",
	},
}

// AbandonedFounding returns the founding that the operator has given up, or 0.
func (s *Settings) AbandonedFounding() int64 { return s.long(AbandonFounding) }

// IsProtected tells whether a value of TopicProtected turns the protection on.
func IsProtected(value string) bool { return IsTrue(value) }

// RetentionKeys are the topic properties that decide how long its records are kept.
var RetentionKeys = []string{"cleanup.policy", "delete.retention.ms", "min.compaction.lag.ms", "retention.bytes", "retention.ms"}

// IsRetentionLimit tells whether a topic property limits the age or size of its records. A protected topic inherits no such
// limit, because a broker's properties file can change without the controller's consent.
func IsRetentionLimit(key string) bool { return key == "retention.ms" || key == "retention.bytes" }

// InheritsNoLimit tells whether a property of a topic with these settings is NoLimit unless the topic sets it.
func InheritsNoLimit(key string, overrides map[string]string) bool {
	if key == "retention.bytes" && GroupRetentionOf(overrides).Waits() {
		return true // A default for all topics must not delete what the groups have not finished.
	}
	return IsRetentionLimit(key) && (IsProtected(overrides[TopicProtected]) || IsConditional(overrides[TopicKeys]))
}

// NoLimit is the value of a limit of retention that keeps all records.
const NoLimit = "-1"

// KeepsLess tells whether a topic may lose records sooner if one of RetentionKeys changes between these values.
func KeepsLess(key, from, to string) bool {
	if key == "cleanup.policy" {
		return slices.ContainsFunc(policies(to), func(policy string) bool { return !slices.Contains(policies(from), policy) })
	}

	before, beforeErr := strconv.ParseInt(strings.TrimSpace(from), 10, 64)
	after, afterErr := strconv.ParseInt(strings.TrimSpace(to), 10, 64)
	if beforeErr != nil || afterErr != nil {
		return from != to
	}
	// A negative value means that there is no limit.
	return after >= 0 && (before < 0 || after < before)
}

func policies(list string) []string { return strings.Fields(strings.ReplaceAll(list, ",", " ")) }

// FoundedNodes returns the number of nodes for which the cluster was founded, or 0.
func (s *Settings) FoundedNodes() int { return s.int(ClusterNodes) }
