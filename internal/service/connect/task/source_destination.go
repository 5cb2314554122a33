// SPDX-License-Identifier: Apache-2.0

package task

import (
	"context"
	"encoding/base64"

	"gregor/internal/service/connect/kafkaclient"
)

var _ kafkaclient.Destination = (*attempt)(nil)

// PrepareTopic implements kafkaclient.Destination.
func (a *attempt) PrepareTopic(ctx context.Context, topic string) error {
	if a.sourceProducer == nil {
		return nil
	}
	_, err := a.sourceProducer.describe(ctx, topic)
	return err
}

// DestinationIDs implements kafkaclient.Destination.
func (a *attempt) DestinationIDs(ctx context.Context, topics []string) (map[string]string, error) {
	ids := map[string]string{}
	if a.sourceProducer == nil || len(topics) == 0 {
		return ids, nil
	}

	response, err := metadataRequest(topics).RequestWith(ctx, a.sourceProducer.Client)
	if err != nil {
		return nil, err
	}
	for _, t := range response.Topics {
		if t.Topic != nil && t.TopicID != [16]byte{} {
			ids[*t.Topic] = base64.RawURLEncoding.EncodeToString(t.TopicID[:])
		}
	}
	return ids, nil
}
