// SPDX-License-Identifier: Apache-2.0

package task

import (
	"context"
	"encoding/base64"
	"fmt"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/client/topics"
)

func (a *attempt) TopicID(topic string) string {
	stored, _ := a.topicIDs.Load(topic)
	if id, ok := stored.([16]byte); ok {
		return base64.RawURLEncoding.EncodeToString(id[:])
	}
	return ""
}

// noteTopicID fails if the topic had another id before: only the next attempt can read the new topic.
func (w *writer) noteTopicID(topic string, id [16]byte) error {
	if known, _ := w.topicIDs.LoadOrStore(topic, id); known != id {
		return fmt.Errorf("topic %s was deleted and created again", topic)
	}
	return nil
}

func (w *writer) lookUpTopicID(ctx context.Context, topic string) error {
	return topics.Settle(ctx, func() error {
		described, err := topics.Describe(ctx, w.consumer, topic, false)
		if err != nil {
			return err
		}
		return w.noteTopicID(topic, described.TopicID)
	})
}

// checkTopicIDs catches a lookup that was answered from outdated metadata.
func (w *writer) checkTopicIDs(fetches kgo.Fetches) error {
	for _, f := range fetches {
		for _, t := range f.Topics {
			if t.TopicID == [16]byte{} { // Old versions of Fetch have none.
				continue
			}
			if err := w.noteTopicID(t.Topic, t.TopicID); err != nil {
				return err
			}
		}
	}
	return nil
}
