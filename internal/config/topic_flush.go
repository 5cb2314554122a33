// SPDX-License-Identifier: Apache-2.0

package config

import (
	"cmp"
	"errors"
	"fmt"
	"strings"
)

// TopicFlushReplicas is the topic property that says how many in-sync replicas must have flushed a record before it is committed.
const TopicFlushReplicas = "gregor.flush.replicas"

// The values of TopicFlushReplicas.
const (
	FlushAll       = "all"
	FlushAllButOne = "all-but-one"
)

// flushRows are shown only when they are set, because Kafka lacks them.
var flushRows = []Property{
	{
		Name: TopicFlushReplicas, Type: String, Default: FlushAll, Importance: Medium, Mode: ClusterWide, Listing: OnlyWhenSet,
		Scope: ClusterScope, Level: 12, Valid: oneOf(FlushAll, FlushAllButOne),
		Doc: "How many in-sync replicas must have flushed a record before it is committed. With `all-but-one`, every in-sync replica has written the record and one may not have flushed it yet, so one stalled disk delays no acknowledgement. After a crash of all its replicas, a partition then needs two of them to elect a leader. The value is fixed when the topic is created, and needs at least three replicas and a `min.insync.replicas` of at least 2 and below their number. The brokers' defaults of `gregor.durable` and `unclean.leader.election.enable` do not apply to such a topic.",
	},
}

// IsAllButOne tells whether a value of TopicFlushReplicas lets one in-sync replica lag with its flushes.
func IsAllButOne(value string) bool { return strings.TrimSpace(value) == FlushAllButOne }

// FixedByAllButOne returns the value that every topic with FlushAllButOne has for a property, or "" if the property is free.
// Such a topic does not inherit those values, because a broker's properties file can change without the controller's consent.
func FixedByAllButOne(key string) string { return fixedByAllButOne[key] }

var fixedByAllButOne = map[string]string{"gregor.durable": "true", "unclean.leader.election.enable": "false"}

// ImpliedValue returns the value that a topic's own settings give a property in place of the brokers' default, or "".
func ImpliedValue(key string, own map[string]string) string {
	switch {
	case InheritsNoLimit(key, own):
		return NoLimit
	case IsAllButOne(own[TopicFlushReplicas]):
		return FixedByAllButOne(key)
	}
	return ""
}

// ValidateAllButOne checks the other settings of a topic, if they include FlushAllButOne.
func ValidateAllButOne(topic string, own map[string]string) error {
	switch {
	case !IsAllButOne(own[TopicFlushReplicas]):
		return nil
	case IsInternal(topic):
		return fmt.Errorf("topic %s is internal, so it cannot have gregor.flush.replicas=all-but-one", topic)
	case IsFalse(own["gregor.durable"]):
		return errors.New("a topic with gregor.flush.replicas=all-but-one cannot have gregor.durable=false, " +
			"because its elections rely on flushed records")
	case IsTrue(own["unclean.leader.election.enable"]):
		return errors.New("a topic with gregor.flush.replicas=all-but-one cannot have unclean.leader.election.enable=true, " +
			"because the first replica to return after a crash may lack acknowledged records")
	}
	return nil
}

// validateAllButOneSize checks the replication factor and the effective min.insync.replicas of a new topic with FlushAllButOne.
func validateAllButOneSize(replicas, minISR int) error {
	switch {
	case replicas < 3:
		return fmt.Errorf("gregor.flush.replicas=all-but-one needs at least 3 replicas, and the topic would have %d", replicas)
	case minISR < 2 || minISR >= replicas:
		return fmt.Errorf("gregor.flush.replicas=all-but-one needs a min.insync.replicas of at least 2 and below the %d replicas, "+
			"and the topic would have %d", replicas, minISR)
	}
	return nil
}

// ValidateFlushChange checks a change of TopicFlushReplicas in a topic that exists. The value of a setting that is not set is empty.
func ValidateFlushChange(from, to string) error {
	switch {
	case IsAllButOne(from) && !IsAllButOne(to):
		return errors.New("gregor.flush.replicas=all-but-one cannot be changed or removed, because a replica may still have " +
			"acknowledged records that it has not flushed. Create a new topic and copy the records")
	case !IsAllButOne(from) && IsAllButOne(to):
		return errors.New("gregor.flush.replicas=all-but-one can be chosen only when a topic is created. " +
			"Create a new topic and copy the records")
	}
	return nil
}

// ValidateNewAllButOne also checks the size of a topic that is to be created. inheritedMinISR counts
// unless the topic has its own min.insync.replicas.
func ValidateNewAllButOne(topic string, own map[string]string, replicas int, inheritedMinISR string) error {
	if err := ValidateAllButOne(topic, own); err != nil || !IsAllButOne(own[TopicFlushReplicas]) {
		return err
	}
	minISR, _ := Integer(cmp.Or(own["min.insync.replicas"], inheritedMinISR))
	return validateAllButOneSize(replicas, int(minISR))
}

// DropAllButOne removes FlushAllButOne from the settings of a copy. The values that it has fixed become the copy's own, so that
// the brokers' defaults cannot make the copy less safe than its original.
func DropAllButOne(own map[string]string) {
	delete(own, TopicFlushReplicas)
	for key, value := range fixedByAllButOne {
		own[key] = cmp.Or(own[key], value)
	}
}

// FlushAllNote tells the user that a copy gets FlushAll, although its original has FlushAllButOne.
func FlushAllNote(topic string, reason error) string {
	return fmt.Sprintf("Topic %s gets gregor.flush.replicas=all, so its acknowledgements wait for every disk: %v.", topic, reason)
}

// AllButOneWarning says what it means for a topic with FlushAllButOne to have these numbers of replicas and min.insync.replicas.
// It returns "" if the topic still hides a stalled disk. A number of 0 is unknown.
func AllButOneWarning(topic string, replicas, minISR int) string {
	const waits = "Topic %s has gregor.flush.replicas=all-but-one, but with %s its acknowledgements wait for every disk. "
	switch {
	case replicas == 1 || replicas == 2:
		return fmt.Sprintf("Topic %s has gregor.flush.replicas=all-but-one, so the controller refuses to reduce it to fewer than 3 replicas.", topic)
	case minISR == 1:
		return fmt.Sprintf(waits, topic, "min.insync.replicas=1") + "Its rules for elections stay: if the only in-sync replica of a " +
			"partition crashes, the partition has no leader until you request an unclean election."
	case replicas > 0 && minISR >= replicas:
		return fmt.Sprintf(waits, topic, fmt.Sprintf("%d replicas and min.insync.replicas=%d", replicas, minISR)) +
			"Its rules for elections stay: if all replicas crash, a partition needs two of them to elect a leader."
	}
	return ""
}
