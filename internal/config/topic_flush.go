// SPDX-License-Identifier: Apache-2.0

package config

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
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
		Scope: ClusterScope, Valid: oneOf(FlushAll, FlushAllButOne),
		Doc: "How many in-sync replicas must have flushed a record before it is committed. With `all-but-one`, every in-sync replica has written the record and one may not have flushed it yet, so acknowledgements do not wait for the flushes of one stalled disk. After a crash of all its replicas, a partition then needs two of them to elect a leader. The value needs at least three replicas and a `min.insync.replicas` of at least 2 and below their number. The brokers' defaults of `gregor.durable` and `unclean.leader.election.enable` do not apply to such a topic. With `all` again, commits wait for all disks, but the rules for elections stay for the life of the topic.",
	},
}

// IsAllButOne tells whether a value of TopicFlushReplicas lets one in-sync replica lag with its flushes.
func IsAllButOne(value string) bool { return strings.TrimSpace(value) == FlushAllButOne }

// FixedByAllButOne returns the value of a property in every topic that has or has had FlushAllButOne, or "" if the property is free.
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

// ValidateEverAllButOne checks the other settings of a topic that has, gets or has had FlushAllButOne.
func ValidateEverAllButOne(topic string, own map[string]string) error {
	subject := "a topic with gregor.flush.replicas=all-but-one"
	if !IsAllButOne(own[TopicFlushReplicas]) {
		subject = "a topic that has had gregor.flush.replicas=all-but-one"
	}

	switch {
	case IsInternal(topic):
		return fmt.Errorf("topic %s is internal, so it cannot have gregor.flush.replicas=all-but-one", topic)
	case IsFalse(own["gregor.durable"]):
		return errors.New(subject + " cannot have gregor.durable=false, because its elections rely on flushed records")
	case IsTrue(own["unclean.leader.election.enable"]):
		return errors.New(subject + " cannot have unclean.leader.election.enable=true, " +
			"because the first replica to return after a crash may lack acknowledged records")
	}
	return nil
}

// validateAllButOneSize checks the replication factor and the effective min.insync.replicas of a topic that gets FlushAllButOne.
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

// ValidateNewAllButOne checks the settings and the size of a topic that is to get FlushAllButOne, and accepts any other topic.
// inheritedMinISR counts unless the topic has its own min.insync.replicas.
func ValidateNewAllButOne(topic string, own map[string]string, replicas int, inheritedMinISR string) error {
	if !IsAllButOne(own[TopicFlushReplicas]) {
		return nil
	}
	if err := ValidateEverAllButOne(topic, own); err != nil {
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

// AllButOneRules says what stays for the life of a topic that has once had FlushAllButOne.
const AllButOneRules = "after a crash of all its replicas, a partition needs two of them to elect a leader, and the topic cannot get " +
	"fewer than 3 replicas, gregor.durable=false or automatic unclean elections"

// TurningOnWarning is shown when an existing topic gets FlushAllButOne for the first time.
func TurningOnWarning(topic string) string {
	return fmt.Sprintf("With gregor.flush.replicas=all-but-one, topic %s gets rules for elections that stay for its life, "+
		"even if you remove the setting: %s.", topic, AllButOneRules)
}

// HasOrHadAllButOne is the predicate of a sentence about a topic with the rules of FlushAllButOne.
func HasOrHadAllButOne(isOn bool) string {
	if isOn {
		return "has gregor.flush.replicas=all-but-one"
	}
	return "has had gregor.flush.replicas=all-but-one"
}

// AllButOneWarning says what these numbers of replicas and min.insync.replicas mean for a topic that has FlushAllButOne, or has had it
// if isOn is false. It returns "" if they make no difference to such a topic. A number of 0 is unknown.
func AllButOneWarning(topic string, isOn bool, replicas, minISR int) string {
	const waits = "%s, but with %s its acknowledgements wait for every disk. Its rules for elections stay: %s."
	const alone = "if the only in-sync replica of a partition crashes, the partition has no leader until you request an unclean election"

	has := "Topic " + topic + " " + HasOrHadAllButOne(isOn)
	switch {
	case replicas == 1 || replicas == 2:
		return has + ", so the controller refuses to reduce it to fewer than 3 replicas."
	case minISR == 1 && isOn:
		return fmt.Sprintf(waits, has, "min.insync.replicas=1", alone)
	case minISR == 1:
		return has + ", so its rules for elections stay. With min.insync.replicas=1, " + alone + "."
	case isOn && replicas > 0 && minISR >= replicas:
		return fmt.Sprintf(waits, has, fmt.Sprintf("%d replicas and min.insync.replicas=%d", replicas, minISR),
			"if all replicas crash, a partition needs two of them to elect a leader")
	}
	return ""
}

// FormerFlushReplicas is the name of the last synonym of TopicFlushReplicas in the description of a topic that has had
// FlushAllButOne. It is no setting of its own, because tools write all settings that they have read back, or into another topic.
const FormerFlushReplicas = "gregor.flush.replicas.former"

// DescribeEverAllButOne is DescribeTopic for a topic that has or has had FlushAllButOne.
func (s *Settings) DescribeEverAllButOne(own map[string]string) []Described {
	value, isOwn := own[TopicFlushReplicas]
	if IsAllButOne(value) {
		return s.DescribeTopic(own)
	}

	// The fixed values are described as they were with the setting.
	withSetting := map[string]string{}
	maps.Copy(withSetting, own)
	withSetting[TopicFlushReplicas] = FlushAllButOne
	all := s.DescribeTopic(withSetting)

	d := &all[slices.IndexFunc(all, func(d Described) bool { return d.Name == TopicFlushReplicas })]
	d.Value = FlushAll
	if !isOwn {
		d.Source = SourceDefault
	}
	d.Synonyms = []DescribedSynonym{
		{Name: TopicFlushReplicas, Value: FlushAll, Source: d.Source},
		{Name: FormerFlushReplicas, Value: FlushAllButOne, Source: SourceDefault},
	}
	return all
}
