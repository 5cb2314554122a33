// SPDX-License-Identifier: Apache-2.0

package task

import (
	"cmp"
	"maps"
	"slices"

	"gregor/connect"
	"gregor/internal/base/javaregexp"
	"gregor/internal/client/topics"
)

const creationPrefix = "topic.creation."

// topicCreationSettings defines the settings of each group in use (KIP-158).
//
// Differs from Kafka: the default group's partitions and replication factor may be left to the broker.
func (c *configured) topicCreationSettings() (settings []connect.Setting) {
	if !c.createsTopics() {
		return nil
	}
	for _, group := range append(c.config.List(creationPrefix+"groups"), "default") {
		prefix := creationPrefix + group + "."
		settings = append(settings, inGroup("Topic Creation: "+group, []connect.Setting{
			{Name: prefix + "include", Type: connect.SettingList, Check: eachItem(checkRegexp), Doc: "Regular expressions for the group's topics."},
			{Name: prefix + "exclude", Type: connect.SettingList, Check: eachItem(checkRegexp), Doc: "Regular expressions for topics that are not the group's."},
			{Name: prefix + "partitions", Type: connect.SettingInt, Check: positiveOrDefault, Doc: "Partitions of a new topic."},
			{Name: prefix + "replication.factor", Type: connect.SettingShort, Check: positiveOrDefault, Doc: "Replicas of a new topic."},
		})...)
	}
	return settings
}

func (c *configured) createsTopics() bool {
	return !c.isSink() && c.rt.worker.Bool("topic.creation.enable") && len(c.config.Prefixed(creationPrefix)) > 0
}

// newTopic applies the first group that matches, on top of the default group.
func (c *configured) newTopic(name string) topics.Spec {
	rules := c.config.Prefixed(creationPrefix + "default.")
	for _, group := range c.config.List(creationPrefix + "groups") {
		own := c.config.Prefixed(creationPrefix + group + ".")
		if matchAny(own.List("include")...)(name) && !matchAny(own.List("exclude")...)(name) {
			maps.Copy(rules, own)
			break
		}
	}
	return topicSpec(name, rules, "include", "exclude")
}

// topicSpec reads partitions and replication.factor from rules. The rest, but for omit, are topic settings.
func topicSpec(name string, rules connect.Config, omit ...string) topics.Spec {
	spec := topics.Spec{
		Name: name, Partitions: cmp.Or(rules.Int("partitions"), -1), Replicas: cmp.Or(rules.Int("replication.factor"), -1),
		Settings: rules,
	}
	for _, name := range append(omit, "partitions", "replication.factor") {
		delete(rules, name)
	}
	return spec
}

// matchAny returns a test for Java regular expressions. Invalid ones, which validation reports, match nothing.
func matchAny(patterns ...string) func(string) bool {
	var compiled []*javaregexp.Pattern
	for _, pattern := range patterns {
		if p, err := javaregexp.Compile(pattern); err == nil {
			compiled = append(compiled, p)
		}
	}
	return func(text string) bool {
		return slices.ContainsFunc(compiled, func(p *javaregexp.Pattern) bool {
			matches, _ := p.Match(text)
			return matches
		})
	}
}
