// SPDX-License-Identifier: Apache-2.0

package herder

import (
	"cmp"
	"slices"
	"strings"

	"gregor/internal/client"
	"gregor/internal/diagnose/activity"
)

// Description names the worker's group and topics, and what keeps the worker from working. It does not block.
func (h *Herder) Description() activity.Service {
	s := activity.Service{Name: activity.ConnectService, Group: h.Settings.String("group.id")}
	for _, setting := range []string{"config.storage.topic", "offset.storage.topic", "status.storage.topic"} {
		s.Topics = append(s.Topics, h.Settings.String(setting))
	}
	s.OrderedTopic = s.Topics[0]

	started := h.startup.Load()
	if obstacle := cmp.Or(started.err, h.membership.Load().excluded); obstacle != nil {
		s.Problem = obstacle.Error()
	} else if started.ready && h.LacksTopic != nil {
		if i := slices.IndexFunc(s.Topics, h.LacksTopic); i >= 0 {
			s.Problem = "topic " + s.Topics[i] + " was deleted; save the connectors with gregor connect show before the worker restarts"
		}
	}

	// A connector's task creates this topic, so a missing one is no problem.
	stored := h.configs.Load()
	for _, name := range stored.Names() {
		topic := strings.TrimSpace(stored.Connectors[name].Config["offsets.storage.topic"])
		if topic != "" && client.CheckTopicName(topic) == nil && !slices.Contains(s.Topics, topic) {
			s.Topics = append(s.Topics, topic)
		}
	}
	return s
}
