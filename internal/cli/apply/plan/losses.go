// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"slices"
	"strconv"
	"strings"

	"gregor/internal/cli/apply/manifest"
	"gregor/internal/config"
)

const (
	cleanupPolicy = "cleanup.policy"
	remoteStorage = "remote.storage.enable"
)

// RetentionSettings decide which records a topic keeps.
var RetentionSettings = []string{
	cleanupPolicy, remoteStorage, "retention.ms", "retention.bytes", "delete.retention.ms", "min.compaction.lag.ms",
}

func (t Topic) effective(name string) string {
	if value, ok := t.Own[name]; ok {
		return value
	}
	return t.Inherited[name]
}

// losses returns the settings whose change lets brokers delete records that they keep now. An unknown value counts as one.
func (p *planner) losses(want manifest.Topic, have Topic) map[string]bool {
	policy, _ := p.future(want, have, cleanupPolicy)
	losses := map[string]bool{}
	for _, name := range RetentionSettings {
		value, known := p.future(want, have, name)
		losses[name] = !known || keepsLess(name, have.effective(name), value, policy)
	}
	return losses
}

// lastingEffect tells what remains of a new value, other than a loss, when the old one is set again.
func lastingEffect(s manifest.Setting, have Topic) string {
	switch {
	case s.Name == remoteStorage && s.Value == "true" && have.effective(remoteStorage) != "true":
		return "tiering can end only with the deletion of the uploaded records"
	case s.Name == config.TopicReadOnly && s.Value != "true" && have.isOn(config.TopicReadOnly):
		return "the topic takes records again, which a cluster that it has moved to does not get"
	}
	return ""
}

// future returns the value that is in effect after the file is applied.
func (p *planner) future(want manifest.Topic, have Topic, name string) (value string, known bool) {
	if i := slices.IndexFunc(want.Config, func(s manifest.Setting) bool { return s.Name == name }); i >= 0 {
		return want.Config[i].Value, true
	}
	if _, isSet := have.Own[name]; !isSet {
		return have.Inherited[name], true
	}

	property := config.Topics.Lookup(name)
	for _, source := range property.From {
		value, ok := p.state.Brokers[source.Name]
		if n, err := strconv.ParseInt(value, 10, 64); err == nil && source.Scale > 1 {
			value = strconv.FormatInt(n*source.Scale, 10)
		}
		if ok {
			return value, true
		}
	}
	return property.Default, len(property.From) == 0 || name == remoteStorage
}

func keepsLess(name, before, after, policy string) bool {
	switch name {
	case cleanupPolicy:
		return slices.ContainsFunc(config.SplitList(after), func(word string) bool { return !strings.Contains(before, word) })
	case remoteStorage:
		return before == "true" && after != "true"
	case "retention.ms", "retention.bytes":
		return strings.Contains(policy, "delete") && isLower(before, after)
	}
	return strings.Contains(policy, "compact") && isLower(before, after)
}

// isLower compares two limits. A negative one is no limit.
func isLower(before, after string) bool {
	old, oldErr := strconv.ParseInt(before, 10, 64)
	limit, err := strconv.ParseInt(after, 10, 64)
	return err == nil && limit >= 0 && (oldErr != nil || old < 0 || limit < old)
}
