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

// checkSettingsLevel refuses a topic's settings while a node of an earlier release may still ignore
// one of them. The refusal names the highest level that is needed.
func checkSettingsLevel(img *meta.Image, r meta.Resource, settings map[string]string) error {
	if r.Type != meta.TopicResource {
		return nil
	}

	var level int16
	for name, value := range settings {
		level = max(level, config.Topics.RequiredLevel(name, value))
	}
	return CheckLevel(img, level)
}
