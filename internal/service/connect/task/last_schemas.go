// SPDX-License-Identifier: Apache-2.0

package task

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/connect"
	"gregor/internal/client/topics"
	"gregor/internal/service/connect/convert"
)

// lastRecordSearch is how many offsets before its end a partition is searched. The last ones may be markers or tombstones.
const lastRecordSearch = 100

// LastSchemas returns the schemas that a source's topic has so far: those of its newest record, or else those that are
// registered for it. Each is nil if it is not known. A source asks for them to continue what another program has written.
func (a *attempt) LastSchemas(ctx context.Context, topic string) (key, value *connect.Schema, err error) {
	ch, err := a.rt.newChain(ctx, a.config, false)
	if err != nil || (!convert.KeepsOptional(ch.key.Converter) && !convert.KeepsOptional(ch.value.Converter)) {
		return nil, nil, err
	}

	topic = ch.route(topic)
	last, err := a.lastRecord(ctx, topic)
	if err != nil {
		return nil, nil, fmt.Errorf("reading the last record of topic %s: %w", topic, err)
	}

	key, err = convert.LastSchema(ch.key.Converter, topic, last.Key)
	if err != nil {
		return nil, nil, err
	}
	value, err = convert.LastSchema(ch.value.Converter, topic, last.Value)
	return key, value, err
}

// route returns the topic to which the transforms send a record, as far as that does not depend on its data.
func (ch *chain) route(topic string) string {
	for _, step := range ch.transforms.Steps {
		probe := connect.Record{Topic: topic}
		_ = recovered(func() error { // A transform that needs data fails, and leaves the topic as it is.
			_, err := step.Apply(&probe)
			return err
		})
		topic = probe.Topic
	}
	return topic
}

// lastRecord returns an empty record if the topic has none, or if the connector may only write it.
func (a *attempt) lastRecord(ctx context.Context, topic string) (*kgo.Record, error) {
	cl, err := a.sourceProducerConfig().withoutRole().newClient()
	if err != nil {
		return nil, err
	}
	defer cl.Close()

	last, err := newestRecord(ctx, cl, topic)
	if errors.Is(err, kerr.UnknownTopicOrPartition) || errors.Is(err, kerr.InvalidTopicException) ||
		errors.Is(err, kerr.TopicAuthorizationFailed) {
		return &kgo.Record{}, nil
	}
	return last, err
}

func newestRecord(ctx context.Context, cl *kgo.Client, topic string) (*kgo.Record, error) {
	if _, err := topics.Describe(ctx, cl, topic, false); err != nil {
		return nil, err
	}

	from := map[int32]int64{}
	err := topics.Settle(ctx, func() error {
		ends, err := kadm.NewClient(cl).ListCommittedOffsets(ctx, topic)
		if err != nil {
			return err
		}
		ends.Each(func(end kadm.ListedOffset) { from[end.Partition] = end.Offset - lastRecordSearch })
		return ends.Error()
	})
	if err != nil {
		return nil, err
	}

	newest := &kgo.Record{}
	err = topics.ScanStable(ctx, cl, topic, from, func(records []*kgo.Record) error {
		for _, r := range records {
			if r.Value != nil && !r.Timestamp.Before(newest.Timestamp) {
				newest = r
			}
		}
		return nil
	})
	return newest, err
}
