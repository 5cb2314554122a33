// SPDX-License-Identifier: Apache-2.0

package diagnose

import (
	"cmp"
	"fmt"
	"slices"

	"gregor/internal/diagnose/activity"
)

const (
	// KeyIndexIncomplete is the kind of a broker whose key indexes lack more than the newest records.
	KeyIndexIncomplete Kind = "key_index_incomplete"
	// KeyHistoryLost is the kind of topics in which lost records make reads by key and conditions fail.
	KeyHistoryLost Kind = "key_history_lost"
	// ConditionsUnsafe is the kind of conditional topics whose settings allow the loss of acknowledged records.
	ConditionsUnsafe Kind = "conditions_unsafe"
)

func keyCauses(reporting []Broker) (causes []Cause) {
	var unsafe, lost []string
	for _, b := range reporting {
		unsafe = append(unsafe, b.UnsafeConditional...)
		lost = append(lost, b.LostKeys...)
		if len(b.KeyIndexes) > 0 {
			causes = append(causes, keyIndexCause(b.ID, b.KeyIndexes))
		}
	}
	if len(lost) > 0 {
		causes = append(causes, lostHistoryCause(lost))
	}
	if len(unsafe) == 0 {
		return causes
	}

	slices.Sort(unsafe)
	return append(causes, Cause{
		Kind: ConditionsUnsafe, Severity: Warning, Title: "A failure can undo conditional appends",
		Detail: Say("The settings of {} allow the loss of acknowledged records, after which a second conditional append with the same condition can succeed.",
			Name(List(slices.Compact(unsafe)))),
		Command: Command("config set {} gregor.durable=true unclean.leader.election.enable=false", unsafe[0]),
	})
}

// lostHistoryCause is only a warning, because it does not end by itself and must not hold up restarts.
func lostHistoryCause(topics []string) Cause {
	slices.Sort(topics)
	return Cause{
		Kind: KeyHistoryLost, Severity: Warning, Title: "Lost records make reads by key and conditions fail",
		Detail: Say("Records of {} are missing, and may have had any key. Restore the topic from a backup, or accept the loss. "+
			"If the command lists no offsets, copy the records to a new topic with gregor consume --jsonl and gregor produce --jsonl.",
			Name(List(slices.Compact(topics)))),
		Command: Command("topic accept-loss {}", topics[0]),
	}
}

func keyIndexCause(broker int32, indexes []activity.KeyIndex) Cause {
	var partitions []string
	var unindexed int64
	var problem string
	for _, x := range indexes {
		partitions = append(partitions, fmt.Sprintf("%s-%d", x.Topic, x.Partition))
		unindexed += x.Unindexed
		problem = cmp.Or(problem, x.Problem)
	}

	judges := slices.ContainsFunc(indexes, func(x activity.KeyIndex) bool { return x.Judges })
	text := "The indexes of {} lack {}. Reads by key there are slower, and reassignments may wait."
	if judges {
		text = "The indexes of {} lack {}. Conditional appends that depend on them have to wait."
	}
	names, count := Name(List(partitions)), Count(unindexed, "offset")
	detail := Say(text+" The broker is building the indexes.", names, count)
	if problem != "" {
		detail = Say(text+" The last attempt to build one has failed: {}", names, count, Name(problem))
	}

	c := brokerCause(KeyIndexIncomplete, broker, "Key indexes on broker %d are incomplete", detail)
	c.Severity = problemIf(judges)
	c.Command = Command("doctor")
	return c
}
