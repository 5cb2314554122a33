// SPDX-License-Identifier: Apache-2.0

package diagnose

import "gregor/internal/protocol/internaltopic"

// CoordinatorTopicGrown is the kind of a coordinators' topic to which partitions were added, so that stored state is not found.
const CoordinatorTopicGrown Kind = "coordinator_topic_grown"

// grownTopics has the consequence of a growth for each topic, and the command that shows those who are affected.
var grownTopics = []struct{ topic, consequence, command string }{
	{
		internaltopic.Offsets,
		"These groups have lost their committed offsets, so their consumers skip or repeat records. Check the position of each group.",
		"group list",
	},
	{
		internaltopic.Transactions,
		"Earlier producers with these transactional ids are not fenced, and their open transactions may block readers.",
		"txn list",
	},
	{
		internaltopic.ShareState,
		"These share groups have lost their positions in some partitions. Check the position of each share group.",
		"group list",
	},
}

func grownTopicCauses(brokers []Broker) (causes []Cause) {
	for _, t := range grownTopics {
		keys := 0
		for _, b := range brokers {
			keys += b.Displaced[t.topic]
		}
		if keys == 0 {
			continue
		}
		causes = append(causes, Cause{
			Kind: CoordinatorTopicGrown, Severity: Warning, Subject: t.topic, Title: "Partitions were added to " + t.topic,
			Detail:  Say("Coordinators no longer find the stored state of {}. {}", Count(keys, "key"), t.consequence),
			Command: Command(t.command),
		})
	}
	return causes
}
