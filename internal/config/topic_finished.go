// SPDX-License-Identifier: Apache-2.0

package config

import (
	"errors"
	"fmt"
	"slices"
)

// The topic properties by which retention waits for groups.
const (
	// TopicRetentionGroups names the groups whose unfinished records retention.ms does not delete.
	TopicRetentionGroups = "gregor.retention.groups"
	// TopicRetentionFinishedMs is how long records stay after all of those groups have finished them.
	TopicRetentionFinishedMs = "gregor.retention.finished.ms"
)

// finishedRows are shown only when they are set, because Kafka lacks them.
var finishedRows = []Property{
	{
		Name: TopicRetentionGroups, Type: List, Default: "", Importance: Medium, Mode: ClusterWide, Listing: OnlyWhenSet,
		Scope: PolicyScope, Valid: anyList(true),
		Doc: "Consumer, streams and share groups for which retention waits: `retention.ms` deletes no record that one of them has not finished. A group that does not exist, or has no offset in a partition, keeps all records there. A new group starts with the oldest record. The topic's own `retention.bytes` still applies, and the brokers' default for it does not. The topic cannot be compacted or tiered.",
	},
	{
		Name: TopicRetentionFinishedMs, Type: Long, Default: "-1", Importance: Medium, Mode: ClusterWide, Listing: OnlyWhenSet,
		Scope: PolicyScope, Valid: atLeast(-1),
		Doc: "Delete records this long after all groups of `gregor.retention.groups` have finished them, even before `retention.ms`. Other readers of the topic are not waited for. -1: finished records stay until `retention.ms`. The topic cannot be protected or conditional.",
	},
}

// GroupRetention says for which groups the retention of a topic waits.
type GroupRetention struct {
	// Groups is sorted. It is empty if retention waits for no group.
	Groups []string
	// FinishedMs is how long finished records stay, or -1 if they stay until retention.ms. It has no effect without Groups.
	FinishedMs int64
}

// Waits tells whether the topic names a group.
func (r GroupRetention) Waits() bool { return len(r.Groups) > 0 }

// DeletesFinished tells whether records are deleted because they are finished.
func (r GroupRetention) DeletesFinished() bool { return r.Waits() && r.FinishedMs >= 0 }

// RetentionGroups returns the sorted groups in a value of TopicRetentionGroups.
func RetentionGroups(value string) []string {
	groups := SplitList(value)
	slices.Sort(groups)
	return slices.Compact(groups)
}

// GroupRetentionOf reads the two properties from a topic's own settings. Brokers have no defaults for them.
func GroupRetentionOf(own map[string]string) GroupRetention {
	r := GroupRetention{Groups: RetentionGroups(own[TopicRetentionGroups]), FinishedMs: -1}
	if ms, ok := Integer(own[TopicRetentionFinishedMs]); ok {
		r.FinishedMs = max(ms, -1)
	}
	return r
}

// ValidateGroupRetentionOf checks what ValidateTopic cannot, because it does not know the topic's name.
func ValidateGroupRetentionOf(topic string, own map[string]string) error {
	if GroupRetentionOf(own).Waits() && IsInternal(topic) {
		return fmt.Errorf("an internal topic cannot have %s", TopicRetentionGroups)
	}
	return nil
}

// validateGroupRetention checks the two properties against the other settings that a topic would have, so the order in which
// an operator sets them does not matter.
func validateGroupRetention(v settingValues) error {
	r := GroupRetentionOf(v)
	waits, deletesFinished := r.Waits(), r.FinishedMs >= 0
	policy := policies(v["cleanup.policy"])
	switch {
	case deletesFinished && !waits:
		return fmt.Errorf("%s needs %s, which names the groups that finish the records: set or remove both together",
			TopicRetentionFinishedMs, TopicRetentionGroups)
	case !waits:
		return nil
	case slices.Contains(policy, "compact"):
		return fmt.Errorf("a topic with %s cannot be compacted, because compaction removes unfinished records: "+
			"cleanup.policy must be delete", TopicRetentionGroups)
	case v.flag(RemoteStorageEnable):
		return fmt.Errorf("a topic with %s cannot be tiered, because the retention of the store does not wait for groups",
			TopicRetentionGroups)
	case !deletesFinished:
		return nil
	case !slices.Contains(policy, "delete"):
		return errors.New(TopicRetentionFinishedMs + " needs cleanup.policy=delete")
	case IsConditional(v[TopicKeys]):
		return fmt.Errorf("a topic with %s=conditional cannot have %s, because its conditions need the finished records",
			TopicKeys, TopicRetentionFinishedMs)
	case IsProtected(v[TopicProtected]):
		return fmt.Errorf("a topic with %s=true cannot have %s, because a commit would then delete its records",
			TopicProtected, TopicRetentionFinishedMs)
	}
	return nil
}
