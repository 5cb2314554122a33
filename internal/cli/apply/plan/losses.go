// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"gregor/internal/cli/apply/manifest"
	"gregor/internal/client/retention"
	"gregor/internal/config"
)

const remoteStorage = config.RemoteStorageEnable

func (t Topic) effective(name string) string {
	if value, ok := t.Own[name]; ok {
		return value
	}
	return t.Inherited[name]
}

// losses returns, by setting, how brokers would delete records that they keep now if the topic's own settings were after. A
// setting may be among them without a change of its own, because the end of a protection brings back the brokers' defaults.
func (p *planner) losses(have Topic, after map[string]string) map[string]retention.Loss {
	var defaults []retention.Values
	for _, settings := range p.state.Brokers {
		defaults = append(defaults, retention.Defaults(settings))
	}

	losses := map[string]retention.Loss{}
	for _, loss := range (retention.Topic{Own: have.Own, Inherited: have.Inherited}).Losses(after, defaults) {
		losses[loss.Key] = loss
	}
	return losses
}

// noteLoss marks the change as one that deletes records, and returns the line for its details.
func (c *Change) noteLoss(l retention.Loss) string {
	c.LosesData = true
	c.cannotBeUndone(recordsAreDeleted)
	return "~ " + l.Key + ": " + retention.Format(l.Key, l.From) + " -> " + retention.Format(l.Key, l.To) +
		" (deletes records that are kept now)"
}

// lastingEffect tells what remains of a new value, other than a loss, when the old one is set again.
func lastingEffect(s manifest.Setting, have Topic) string {
	switch {
	case s.Name == remoteStorage && s.Value == "true" && have.effective(remoteStorage) != "true":
		return "tiering can end only with the deletion of the uploaded records"
	case s.Name == config.TopicReadOnly && s.Value != "true" && have.isOn(config.TopicReadOnly):
		return "the topic accepts records again; if it has moved to another cluster, that cluster does not get them"
	case isAllButOne(s) && !have.EverAllButOne:
		return "the rules for elections stay for the life of the topic: " + config.AllButOneRules
	}
	return ""
}
