// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"maps"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/broker/meta"
	"gregor/internal/config"
)

// A condition is judged in one partition, so a conditional topic must have had each key in the same partition all its life.
// The setting and the number of partitions are therefore fixed when the topic is created.
//
// Differs from Kafka, which has no such setting.

func keyMode(img *meta.Image, topic string) config.KeyMode {
	value, _ := img.Settings(meta.TopicResource, topic).Get(config.TopicKeys)
	return config.ParseKeyMode(value)
}

// addRetentionLimits makes the unlimited retention of a new conditional topic its own setting. Tools that copy topics, such as
// Kafka's MirrorMaker, leave out defaults, so the copy would delete old records.
func addRetentionLimits(settings map[string]string) {
	for _, key := range config.RetentionKeys {
		if _, own := settings[key]; !own && config.IsRetentionLimit(key) && config.IsConditional(settings[config.TopicKeys]) {
			settings[key] = config.NoLimit
		}
	}
}

// keepRetentionLimits turns the removal of a conditional topic's limit into the value that addRetentionLimits gives it.
func keepRetentionLimits(old meta.Settings, changes map[string]*string) map[string]*string {
	if mode, _ := old.Get(config.TopicKeys); !config.IsConditional(mode) {
		return changes
	}

	kept := maps.Clone(changes)
	for key, value := range changes {
		if value == nil && config.IsRetentionLimit(key) {
			kept[key] = new(config.NoLimit)
		}
	}
	return kept
}

// checkKeyMode checks gregor.keys among all settings that a new or existing resource would have.
func checkKeyMode(img *meta.Image, r meta.Resource, all map[string]string) error {
	if r.Type != meta.TopicResource {
		return nil
	}
	if config.ParseKeyMode(all[config.TopicKeys]).Indexed() && config.IsInternal(r.Name) {
		return fail(kerr.InvalidConfig, "Topic %s is internal, so it cannot have %s.", r.Name, config.TopicKeys)
	}
	if img.Topic(r.Name) == nil {
		return nil
	}

	old, _ := img.Settings(r.Type, r.Name).Get(config.TopicKeys)
	if err := config.ValidateKeysChange(old, all[config.TopicKeys]); err != nil {
		return fail(kerr.InvalidConfig, "%v.", err)
	}
	return nil
}

// followKeyMode gives a mirror the value of its source, or removes the setting. A mirror has the records and partitions of its
// source, so it may be conditional exactly if the source is. The two differ if the copy was made below gregor.version=8.
func (d *roundDraft) followKeyMode(t *meta.Topic, value *string) {
	d.add(meta.ConfigRecord{Resource: meta.Resource{Type: meta.TopicResource, Name: t.Name}, Key: config.TopicKeys, Value: value})
}

// checkKeyMode checks gregor.keys among the settings of a topic that an adoption creates, and which therefore has records.
func (a *adoption) checkKeyMode(settings map[string]string) error {
	wasConditional := a.former != nil && config.IsConditional(a.former.Settings[config.TopicKeys])
	if config.IsConditional(settings[config.TopicKeys]) && !wasConditional {
		return fail(kerr.InvalidConfig, "The logs are not known to be those of a conditional topic, so their keys may be in other "+
			"partitions. Adopt them without gregor.keys=conditional, and copy their records to a new topic.")
	}

	r := meta.Resource{Type: meta.TopicResource, Name: a.req.Name}
	return checkKeyMode(a.img, r, settings)
}
