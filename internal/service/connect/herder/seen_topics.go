// SPDX-License-Identifier: Apache-2.0

package herder

import (
	"context"

	"gregor/internal/service/connect/store"
)

// rememberTopics implements task.Spec.RememberTopics with the status topic.
func (h *Herder) rememberTopics(ctx context.Context, connector string, added []string) ([]string, error) {
	if err := h.statusLog.ReadToEnd(ctx); err != nil {
		return nil, err
	}

	var records []store.Record
	for _, topic := range added {
		if seen := (store.SeenTopic{Connector: connector, Topic: topic}); !h.statuses.Load().Seen[seen] {
			records = append(records, seen.Record())
		}
	}
	err := h.statusLog.Append(ctx, records...)
	return h.seenTopics(connector), err
}

func (h *Herder) seenTopics(connector string) (topics []string) {
	for seen := range h.statuses.Load().Seen {
		if seen.Connector == connector {
			topics = append(topics, seen.Topic)
		}
	}
	return topics
}

// forgetTopics removes the topics that a deleted connector has used or seen.
func (h *Herder) forgetTopics(ctx context.Context, connector string) error {
	if err := h.ResetTopics(ctx, connector); err != nil {
		return err
	}
	if h.Standalone {
		return h.Runtime.ForgetSeenTopics(ctx, connector)
	}

	var records []store.Record
	for _, topic := range h.seenTopics(connector) {
		records = append(records, store.SeenTopic{Connector: connector, Topic: topic}.Tombstone())
	}
	return h.statusLog.Append(ctx, records...)
}
