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

// AllButOneWarning says what other numbers of replicas or another min.insync.replicas mean for a topic that has or has had
// gregor.flush.replicas=all-but-one. Zero replicas and an empty minISR stand for the present values. It returns "" for any other
// topic, and if the settings cannot be read.
func AllButOneWarning(ctx context.Context, adm *kadm.Client, topic string, replicas int, minISR string) string {
	settings := describeSettings(ctx, adm, topic)
	if !IsEverAllButOne(settings) {
		return ""
	}

	if replicas == 0 {
		topics, _ := adm.ListTopics(ctx, topic) // Without Describe, the number stays unknown.
		DropAddedReplicas(ctx, adm, topics)
		replicas = Replicas(topics[topic])
	}
	least, _ := config.Integer(cmp.Or(minISR, findSetting(settings, minISRSetting).MaybeValue()))
	return config.AllButOneWarning(topic, isAllButOne(settings), replicas, int(least))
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
	warningOf := func(topic string, isOn bool) string {
		return config.AllButOneWarning(topic, isOn, Replicas(topics[topic]), int(least))
	}
	names := slices.DeleteFunc(topics.Names(), func(name string) bool { return Replicas(topics[name]) < 3 || warningOf(name, true) == "" })
	for chunk := range slices.Chunk(names, topicsPerDescribe) {
		described, _ := adm.DescribeTopicConfigs(ctx, chunk...)
		for _, t := range described {
			inherits := findSetting(t.Configs, minISRSetting).Source != kmsg.ConfigSourceDynamicTopicConfig
			if warning := warningOf(t.Name, isAllButOne(t.Configs)); warning != "" && inherits && IsEverAllButOne(t.Configs) {
				warnings = append(warnings, warning)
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

// IsEverAllButOne tells by a topic's described settings whether it has or has had gregor.flush.replicas=all-but-one.
func IsEverAllButOne(settings []kadm.Config) bool {
	isFormer := func(s kadm.ConfigSynonym) bool { return s.Key == config.FormerFlushReplicas }
	return isAllButOne(settings) || slices.ContainsFunc(findSetting(settings, config.TopicFlushReplicas).Synonyms, isFormer)
}

// TurningOnWarning says what stays if a topic gets this value of gregor.flush.replicas. It returns "" for any other value than
// all-but-one, and for a topic that is known to have those rules already. Call it before the change.
func TurningOnWarning(ctx context.Context, adm *kadm.Client, topic, value string) string {
	if !config.IsAllButOne(value) || IsEverAllButOne(describeSettings(ctx, adm, topic)) {
		return ""
	}
	return config.TurningOnWarning(topic)
}

// DescribeElections says which rules a topic has because it has or has had gregor.flush.replicas=all-but-one. It returns "" for any
// other topic, and if the settings cannot be read.
func DescribeElections(ctx context.Context, adm *kadm.Client, topic string) string {
	settings := describeSettings(ctx, adm, topic)
	if !IsEverAllButOne(settings) {
		return ""
	}
	return "the topic " + config.HasOrHadAllButOne(isAllButOne(settings)) + ", so these rules stay for its life: " + config.AllButOneRules
}

// findSetting returns an empty setting if there is none of that name.
func findSetting(settings []kadm.Config, name string) *kadm.Config {
	if i := slices.IndexFunc(settings, func(s kadm.Config) bool { return s.Key == name }); i >= 0 {
		return &settings[i]
	}
	return &kadm.Config{}
}
