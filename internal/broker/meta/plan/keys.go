// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/broker/meta"
	"gregor/internal/config"
)

// A condition is judged in one partition, so a conditional topic must have had each key in the same partition all its life.
// The setting and the number of partitions are therefore fixed when the topic is created.
//
// Differs from Kafka, which has no such setting.

func isConditional(img *meta.Image, topic string) bool {
	value, _ := img.Settings(meta.TopicResource, topic).Get(config.TopicKeys)
	return config.IsConditional(value)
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
