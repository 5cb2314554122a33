// SPDX-License-Identifier: Apache-2.0

package task

import (
	"context"
	"maps"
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
// and would stand in the way of a restore. So the worker stores each listed topic that a task has found, and a task creates only the
// others. Release 0.5 stored only the topics that had records, and in standalone mode none, so other evidence counts too.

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

// listedTopics follows the topics of one attempt. One goroutine owns it.
type listedTopics struct {
	*attempt
	client *kgo.Client
	names  []string

	// missing is the result of the last check.
	missing []string
	// mayCreate is set until the brokers have been asked for the new topics.
	mayCreate bool
	// isStored has the topics that the attempt must not forget, and whether the worker has stored each.
	isStored map[string]bool
}

func (a *attempt) followListedTopics(cl *kgo.Client, createsNewTopics bool) {
	l := &listedTopics{attempt: a, client: cl, names: a.config.List("topics"), mayCreate: createsNewTopics, isStored: map[string]bool{}}
	if len(l.names) > 0 {
		a.Go("watching topics", l.watch)
	}
}

// watch tells the consumer of a topic that is created or restored, which it would find only after metadata.max.age.ms.
func (l *listedTopics) watch(ctx context.Context) error {
	// The first check precedes the subscription, which creates the group that hasRunUntracked looks for.
	if err := l.check(ctx); err != nil && ctx.Err() == nil {
		l.log.Warn("cannot check or store which of the sink's topics exist; trying again", "error", err)
	}
	l.client.AddConsumeTopics(l.names...)

	const firstDelay, delayWhileMissing = 100 * time.Millisecond, 2 * time.Second
	for delay := firstDelay; ; delay = min(2*delay, delayWhileMissing) {
		before := l.missing
		if len(before) == 0 {
			delay = topicSearchInterval
		}
		if wait.Sleep(ctx, delay) != nil {
			return nil //nolint:nilerr // The task is stopping.
		}

		_ = l.check(ctx) // The next check repeats what has failed.
		if !slices.Equal(before, l.missing) {
			l.client.ForceMetadataRefresh()
		}
	}
}

func (l *listedTopics) check(ctx context.Context) (err error) {
	ctx, cancel := context.WithTimeout(ctx, topicCreationTimeout)
	defer cancel()
	l.missing, err = missingTopics(ctx, l.client, l.names)
	if err != nil {
		return err
	}
	l.note(without(l.names, l.missing)...)

	if l.mayCreate {
		if err := l.createNew(ctx); err != nil {
			return err
		}
		l.mayCreate = false
	}
	return l.store(ctx)
}

func (l *listedTopics) note(topics ...string) {
	for _, topic := range topics {
		if !l.isStored[topic] {
			l.isStored[topic] = false
		}
	}
}

func (l *listedTopics) store(ctx context.Context) error {
	added := slices.DeleteFunc(slices.Sorted(maps.Keys(l.isStored)), func(topic string) bool { return l.isStored[topic] })
	if len(added) == 0 {
		return nil
	}

	_, err := l.rememberTopics(ctx, l.client, added)
	for _, topic := range added {
		l.isStored[topic] = err == nil
	}
	return err
}

// createNew lets the brokers decide as for any consumer, by auto.create.topics.enable and the consumer's permissions.
func (l *listedTopics) createNew(ctx context.Context) error {
	history := l.handle.topicHistory()
	unused := without(l.missing, slices.AppendSeq(history.Used, maps.Keys(l.isStored)))
	l.note(without(l.missing, unused)...)
	if !history.IsComplete {
		l.note(trackedMark)
	}
	if len(unused) == 0 {
		return nil
	}

	// The group is looked up first, because another task stores its topics before it joins.
	hasRun, err := l.hasRunUntracked(ctx, history)
	if err != nil {
		return err
	}
	seen, err := l.rememberTopics(ctx, l.client, nil)
	if err != nil {
		return err
	}
	if hasRun && len(seen) == 0 {
		l.note(unused...)
		return nil
	}

	request := metadataRequest(without(unused, seen))
	request.AllowAutoTopicCreation = true
	if len(request.Topics) > 0 {
		_, err = request.RequestWith(ctx, l.client)
	}
	return err
}

// trackedMark is stored like a topic, and tells a sink that has found no topic yet from a sink of release 0.5.
const trackedMark = "*"

// hasRunUntracked reports whether the sink may have read topics that its history lacks.
func (l *listedTopics) hasRunUntracked(ctx context.Context, history TopicHistory) (bool, error) {
	if history.IsComplete {
		return false, nil
	}

	own, _ := l.client.OptValue(kgo.ConsumerGroup).(string)
	groups, err := kadm.NewClient(l.client).ListGroups(ctx)
	_, exists := groups[own]
	return exists, err
}

func without(topics, excluded []string) []string {
	return slices.DeleteFunc(slices.Clone(topics), func(topic string) bool { return slices.Contains(excluded, topic) })
}

// missingTopics returns its names in order. A topic that the sink may not see counts as missing, and so do all after an error.
func missingTopics(ctx context.Context, cl *kgo.Client, names []string) (missing []string, _ error) {
	response, err := metadataRequest(names).RequestWith(ctx, cl)
	if err != nil {
		return names, err
	}
	for _, t := range response.Topics {
		if t.Topic != nil && (t.ErrorCode == kerr.UnknownTopicOrPartition.Code || t.ErrorCode == kerr.TopicAuthorizationFailed.Code) {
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
