// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/broker/meta"
	"gregor/internal/config"
)

// CheckSecurityLevel refuses requests about ACLs, SCRAM credentials and quotas in a cluster that was
// upgraded from a version without them, until its level is raised.
func CheckSecurityLevel(img *meta.Image) error { return CheckLevel(img, meta.SecurityLevel) }

// CheckLevel refuses a request that needs a higher level of gregor.version than the one in force.
func CheckLevel(img *meta.Image, level int16) error {
	if img.Level() >= level {
		return nil
	}
	return fail(kerr.UnsupportedVersion, "The cluster is at level %d of %s, and this request needs %d. When all nodes run this version, use: kafka-features upgrade --feature %s=%d",
		img.Level(), meta.GregorVersion, level, meta.GregorVersion, level)
}

// checkSettingsLevel refuses the settings of a topic or a group that need a higher level than the one
// in force. The refusal names the highest level that is needed.
func checkSettingsLevel(img *meta.Image, r meta.Resource, settings map[string]string) error {
	var level int16
	for name, value := range settings {
		level = max(level, settingLevel(r.Type, name, value))
	}
	return CheckLevel(img, level)
}

// CheckRestoredSettings refuses the records of a backup point if the cluster's level is too low for
// one of the settings among them.
func CheckRestoredSettings(img *meta.Image, records []meta.Record) error {
	for _, r := range records {
		c, ok := r.(meta.ConfigRecord)
		if !ok || c.Value == nil {
			continue
		}
		if level := settingLevel(c.Type, c.Key, *c.Value); level > img.Level() {
			return fail(kerr.UnsupportedVersion, "The backup point has the setting %s for %s, which needs %s=%d. When all nodes run this version, use: kafka-features upgrade --feature %[3]s=%[4]d",
				c.Key, c.Name, meta.GregorVersion, level)
		}
	}
	return nil
}

func settingLevel(t meta.ResourceType, name, value string) int16 {
	switch t {
	case meta.TopicResource:
		return config.Topics.RequiredLevel(name, value)
	case meta.GroupResource:
		return config.Groups.RequiredLevel(name, value)
	default:
		return 0
	}
}
