// SPDX-License-Identifier: Apache-2.0

package task

import (
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/base/wait"
)

// This file subscribes a sink to the topics in its setting topics, which may not exist.
//
// Differs from Kafka, whose sinks create a topic again as soon as it is deleted. That topic would have the broker's default settings,
// and would stand in the way of a restore. So the worker stores each listed topic that a task has found, and a task creates only the
// others. A stored connector may lack that list, and a standalone worker may lose its file, so the connector's used topics
// and its group's offsets count too. A topic of which there is no evidence is created.

const topicCreationTimeout = 10 * time.Second

// usedTopics returns the topics from which the connector is known to have read records.
func (h *Handle) usedTopics() (used []string) {
	if h.spec.UsedTopics != nil {
		used = slices.Clone(h.spec.UsedTopics())
	}
	for key := range h.topics.Range {
		if topic, ok := key.(string); ok {
			used = append(used, topic)
		}
	}
	return used
}

// listedTopics follows the topics of one attempt. One goroutine owns it.
type listedTopics struct {
	*attempt
	client  *kgo.Client
	names   []string
	inGroup *topicsNote

	// missing is the result of the last check.
	missing []string
	// reported is the text about missing topics that the status has.
	reported string
	// mayCreate is set until the brokers have been asked for the new topics.
	mayCreate bool
	// isStored has the topics that the attempt must not forget, and whether the worker has stored each.
	isStored map[string]bool
}

func (w *writer) followListedTopics(createsNewTopics bool) {
	l := &listedTopics{
		attempt: w.attempt, client: w.consumer, names: w.config.List("topics"), inGroup: &w.note,
		mayCreate: createsNewTopics, isStored: map[string]bool{},
	}
	if len(l.names) > 0 {
		w.Go("watching topics", l.watch)
	}
}

// watch tells the consumer of a topic that is created or restored, which it would find only after metadata.max.age.ms.
func (l *listedTopics) watch(ctx context.Context) error {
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

	l.report()
	if l.rt.options.Standalone {
		l.inGroup.found.Store(new(l.found()))
	}
	return l.store(ctx)
}

func (l *listedTopics) found() []string { return slices.Sorted(maps.Keys(l.isStored)) }

func (l *listedTopics) note(topics ...string) {
	for _, topic := range topics {
		if !l.isStored[topic] {
			l.isStored[topic] = false
		}
	}
}

func (l *listedTopics) store(ctx context.Context) error {
	added := slices.DeleteFunc(l.found(), func(topic string) bool { return l.isStored[topic] })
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
	if len(l.missing) == 0 {
		return nil
	}
	ofGroup, err := topicsOfGroup(ctx, l.client)
	if err != nil {
		return err
	}
	stored, err := l.rememberTopics(ctx, l.client, nil)
	if err != nil {
		return err
	}

	unseen := without(l.missing, slices.Concat(l.found(), l.handle.usedTopics(), ofGroup, stored))
	l.note(without(l.missing, unseen)...)
	if len(unseen) == 0 {
		return nil
	}
	request := metadataRequest(unseen)
	request.AllowAutoTopicCreation = true
	_, err = request.RequestWith(ctx, l.client)
	return err
}

// report lets the status say why the task does not read a topic.
func (l *listedTopics) report() {
	text := ""
	if len(l.missing) > 0 {
		text = "the topic " + l.missing[0] + ", which does not exist or which the sink may not see"
		if slices.Contains(l.found(), l.missing[0]) {
			text = "the topic " + l.missing[0] + ", which has been deleted or hidden; restore or create it, or remove it from topics"
		}
	}
	if len(l.missing) > 1 {
		text += "; also missing: " + strings.Join(l.missing[1:], ", ")
	}

	if text != l.reported {
		l.reported = text
		l.waits.begin(waitTopics, text)
	}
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
