// SPDX-License-Identifier: Apache-2.0

package usage

import (
	"cmp"
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/config"
)

const minISRSetting = "min.insync.replicas"

// AllButOneWarning says what other numbers of replicas or another min.insync.replicas mean for a topic with
// gregor.flush.replicas=all-but-one. Zero replicas and an empty minISR stand for the present values. It returns "" for any other
// topic, and if the settings cannot be read.
func AllButOneWarning(ctx context.Context, adm *kadm.Client, topic string, replicas int, minISR string) string {
	settings := describeSettings(ctx, adm, topic)
	if !isAllButOne(settings) {
		return ""
	}

	if replicas == 0 {
		topics, _ := adm.ListTopics(ctx, topic) // Without Describe, the number stays unknown.
		DropAddedReplicas(ctx, adm, topics)
		replicas = Replicas(topics[topic])
	}
	least, _ := config.Integer(cmp.Or(minISR, findSetting(settings, minISRSetting).MaybeValue()))
	return config.AllButOneWarning(topic, replicas, int(least))
}

// InheritedMinISRWarning is AllButOneWarning for the removal of a topic's own min.insync.replicas.
func InheritedMinISRWarning(ctx context.Context, adm *kadm.Client, topic string) string {
	return AllButOneWarning(ctx, adm, topic, 0, InheritedMinISR(describeSettings(ctx, adm, topic)))
}

// topicsPerDescribe bounds the size of an answer, which has every setting of each topic.
const topicsPerDescribe = 500

// DefaultMinISRWarnings returns the AllButOneWarning of each topic that inherits a new min.insync.replicas from the brokers.
// It leaves out the topics whose settings cannot be read.
func DefaultMinISRWarnings(ctx context.Context, adm *kadm.Client, minISR string) (warnings []string) {
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	topics, _ := adm.ListTopics(ctx)
	DropAddedReplicas(ctx, adm, topics)
	least, _ := config.Integer(minISR)

	// A topic's settings are read only if it would get a warning, so the usual minimum of 2 costs no further request.
	warningOf := func(topic string) string { return config.AllButOneWarning(topic, Replicas(topics[topic]), int(least)) }
	names := slices.DeleteFunc(topics.Names(), func(topic string) bool { return Replicas(topics[topic]) < 3 || warningOf(topic) == "" })
	for chunk := range slices.Chunk(names, topicsPerDescribe) {
		described, _ := adm.DescribeTopicConfigs(ctx, chunk...)
		for _, t := range described {
			if isAllButOne(t.Configs) && findSetting(t.Configs, minISRSetting).Source != kmsg.ConfigSourceDynamicTopicConfig {
				warnings = append(warnings, warningOf(t.Name))
			}
		}
	}
	slices.Sort(warnings)
	return warnings
}

// InheritedMinISR returns the min.insync.replicas that a topic with these settings has without its own value, or "" if that is unknown.
func InheritedMinISR(settings []kadm.Config) string {
	for _, s := range findSetting(settings, minISRSetting).Synonyms { // They are in the order of their precedence.
		if s.Source != kmsg.ConfigSourceDynamicTopicConfig && s.Value != nil {
			return *s.Value
		}
	}
	return ""
}

// describeSettings returns nil if the topic's settings cannot be read.
func describeSettings(ctx context.Context, adm *kadm.Client, topic string) []kadm.Config {
	described, _ := adm.DescribeTopicConfigs(ctx, topic)
	settings, _ := described.On(topic, nil)
	return settings.Configs
}

func isAllButOne(settings []kadm.Config) bool {
	return config.IsAllButOne(findSetting(settings, config.TopicFlushReplicas).MaybeValue())
}

// findSetting returns an empty setting if there is none of that name.
func findSetting(settings []kadm.Config, name string) *kadm.Config {
	if i := slices.IndexFunc(settings, func(s kadm.Config) bool { return s.Key == name }); i >= 0 {
		return &settings[i]
	}
	return &kadm.Config{}
}
