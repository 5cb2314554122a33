// SPDX-License-Identifier: Apache-2.0

package task

import (
	"context"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/base/wait"
)

// This file subscribes a sink to the topics in its setting topics, which may not exist.
//
// Differs from Kafka, whose sinks create a topic again as soon as it is deleted. That topic would have the broker's default settings,
// and would stand in the way of a restore. A task creates a topic only at its start, and only if the topic is new to the connector.

const topicCreationTimeout = 10 * time.Second

// TopicHistory has the topics from which a connector has read records.
type TopicHistory struct {
	Used []string
	// IsComplete is set if Used also covers the time before the worker's start.
	IsComplete bool
}

func (h *Handle) topicHistory() (history TopicHistory) {
	if h.spec.TopicHistory != nil {
		history = h.spec.TopicHistory()
	}
	for key := range h.topics.Range {
		if topic, ok := key.(string); ok {
			history.Used = append(history.Used, topic)
		}
	}
	return history
}

func (a *attempt) followListedTopics(cl *kgo.Client, createsNewTopics bool) {
	listed := a.config.List("topics")
	if len(listed) == 0 {
		return
	}

	a.Go("watching topics", func(ctx context.Context) error {
		limited, cancel := context.WithTimeout(ctx, topicCreationTimeout)
		missing, err := missingTopics(limited, cl, listed)
		if err == nil && createsNewTopics {
			err = a.createNewTopics(limited, cl, missing)
		}
		cancel()
		if err != nil && ctx.Err() == nil {
			a.log.Warn("cannot check that the sink's topics exist", "error", err)
		}

		cl.AddConsumeTopics(listed...)
		watchTopics(ctx, cl, listed, missing)
		return nil
	})
}

// createNewTopics precedes the subscription, because without a complete history the sink's group tells whether the sink has run before.
// The brokers decide as for any consumer, by auto.create.topics.enable and the consumer's permissions.
func (a *attempt) createNewTopics(ctx context.Context, cl *kgo.Client, missing []string) error {
	history := a.handle.topicHistory()
	unused := slices.DeleteFunc(slices.Clone(missing), func(topic string) bool { return slices.Contains(history.Used, topic) })
	if len(unused) == 0 {
		return nil
	}

	if !history.IsComplete {
		own, _ := cl.OptValue(kgo.ConsumerGroup).(string)
		groups, err := kadm.NewClient(cl).ListGroups(ctx)
		if _, hasRun := groups[own]; err != nil || hasRun {
			return err
		}
	}

	request := metadataRequest(unused)
	request.AllowAutoTopicCreation = true
	_, err := request.RequestWith(ctx, cl)
	return err
}

// watchTopics tells the consumer of a topic that is created or restored, which it would find only after metadata.max.age.ms.
func watchTopics(ctx context.Context, cl *kgo.Client, listed, missing []string) {
	const firstDelay, delayWhileMissing = 100 * time.Millisecond, 2 * time.Second
	for delay := firstDelay; ; delay = min(2*delay, delayWhileMissing) {
		if len(missing) == 0 {
			delay = topicSearchInterval
		}
		if wait.Sleep(ctx, delay) != nil {
			return
		}

		now, err := missingTopics(ctx, cl, listed)
		if err == nil && !slices.Equal(now, missing) {
			missing = now
			cl.ForceMetadataRefresh()
		}
	}
}

// missingTopics returns its names in order. After an error, any of the topics may be missing.
func missingTopics(ctx context.Context, cl *kgo.Client, names []string) (missing []string, _ error) {
	response, err := metadataRequest(names).RequestWith(ctx, cl)
	if err != nil {
		return names, err
	}
	for _, t := range response.Topics {
		if t.Topic != nil && t.ErrorCode == kerr.UnknownTopicOrPartition.Code {
			missing = append(missing, *t.Topic)
		}
	}
	slices.Sort(missing)
	return missing, nil
}

func metadataRequest(names []string) *kmsg.MetadataRequest {
	request := kmsg.NewPtrMetadataRequest()
	request.AllowAutoTopicCreation = false
	for _, name := range names {
		request.Topics = append(request.Topics, kmsg.MetadataRequestTopic{Topic: &name})
	}
	return request
}
