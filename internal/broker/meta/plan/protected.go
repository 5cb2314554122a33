// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/broker/meta"
	"gregor/internal/config"
)

// A protected topic loses records only by the retention and compaction that it had of its own when it was protected. The controller
// refuses its deletion, changes of settings that would remove records sooner, and a link that would make it follow another
// topic's deletions. Its leaders refuse DeleteRecords. Each is judged by the settings before the request, so that one request
// cannot both end the protection and use that.
//
// Differs from Kafka, which has no such setting.

func isProtected(s meta.Settings) bool {
	value, _ := s.Get(config.TopicProtected)
	return config.IsProtected(value)
}

// checkUnprotected refuses to do something to a protected topic. what completes "Topic T is protected, so".
func checkUnprotected(img *meta.Image, topic, what string) error {
	if !isProtected(img.Settings(meta.TopicResource, topic)) {
		return nil
	}
	return fail(kerr.PolicyViolation, "Topic %s is protected, so %s. %s", topic, what, config.HowToEndProtection(topic))
}

// checkProtection refuses a change of a resource's settings, to all, that protected topics do not allow.
func checkProtection(img *meta.Image, r meta.Resource, all map[string]string, schema Schema) error {
	switch r.Type {
	case meta.TopicResource:
		return checkTopicProtection(img, r.Name, all, schema)
	case meta.BrokerResource:
		return checkInheritedRetention(img, r, all, schema)
	}
	return nil
}

func checkTopicProtection(img *meta.Image, topic string, all map[string]string, schema Schema) error {
	old := img.Settings(meta.TopicResource, topic)
	if !isProtected(old) {
		if config.IsProtected(all[config.TopicProtected]) && img.Importing(topic) {
			return fail(kerr.PolicyViolation, "Topic %s is a mirror or is being restored, so it follows the deletions of its source. "+
				"Protect the source, and this topic once it is writable.", topic)
		}
		return nil
	}

	if isTiered(old) && !config.IsTiered(all[config.RemoteStorageEnable]) {
		return checkUnprotected(img, topic, "its tiering cannot be turned off")
	}
	for _, group := range old.RetentionGroups() {
		if !slices.Contains(config.GroupRetentionOf(all).Groups, group) {
			return checkUnprotected(img, topic, "group "+strconv.Quote(group)+" cannot be removed from "+config.TopicRetentionGroups)
		}
	}
	if config.GroupRetentionOf(all).DeletesFinished() {
		return checkUnprotected(img, topic, "it cannot get "+config.TopicRetentionFinishedMs)
	}
	for _, key := range config.RetentionKeys {
		inherited, _ := schema.Default(meta.TopicResource, key)
		if config.IsRetentionLimit(key) && keyMode(img, topic).Conditional() {
			inherited = config.NoLimit
		}
		from, had := old.Get(key)
		to, has := all[key]
		if !had {
			from = inherited
		}
		if !had && config.InheritsNoLimit(key, all) {
			if !has {
				continue
			}
			from = config.NoLimit
		}
		if !had && has && key == "cleanup.policy" {
			from = strings.ReplaceAll(from, "compact", "") // Only its own policy compacts a protected topic.
		}
		if !has {
			to = inherited
		}
		if config.KeepsLess(key, from, to) {
			return checkUnprotected(img, topic, key+" cannot change from "+strconv.Quote(from)+" to "+strconv.Quote(to))
		}
	}
	return nil
}

// checkInheritedRetention refuses a shorter default of brokers while a protected topic has no value of its own. The removal
// of a default counts as that, because the controller does not know what the brokers' files say.
func checkInheritedRetention(img *meta.Image, r meta.Resource, all map[string]string, schema Schema) error {
	old := img.Settings(r.Type, r.Name)
	for _, key := range config.RetentionKeys {
		if config.IsRetentionLimit(key) {
			continue // No protected topic inherits it.
		}

		brokerKey := config.Topics.Lookup(key).From[0].Name // The other synonyms are not dynamic.
		from, had := old.Get(brokerKey)
		to, has := all[brokerKey]
		if !had {
			from, _ = schema.Default(meta.TopicResource, key)
		}
		shortens := (had && !has) || (has && config.KeepsLess(key, from, to))
		if !shortens {
			continue
		}

		for topic, settings := range img.ConfigsOf(meta.TopicResource) {
			if _, own := settings.Get(key); !own && isProtected(settings) {
				return fail(kerr.PolicyViolation, "Topic %s is protected, and this change of %s could remove its records sooner. "+
					"Give the topic its own %s first.", topic, brokerKey, key)
			}
		}
	}
	return nil
}
