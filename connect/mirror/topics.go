// SPDX-License-Identifier: Apache-2.0

package mirror

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/connect"
	"gregor/connect/mirror/internal/naming"
	"gregor/internal/client"
	"gregor/internal/service/connect/kafkaclient"
)

// partitionsPerRequest keeps a request below the 10,000 metadata records that Kafka's controller writes at once.
const partitionsPerRequest = 1000

// mirroredTopics is what both clusters have at one time.
type mirroredTopics struct {
	config         connect.Config
	policy         naming.Policy
	source, target *cluster
	offered        kadm.TopicDetails // These are all topics of the source.
	selected       kadm.TopicDetails // These are the source's topics that the flow copies.
	existing       kadm.TopicDetails // These are all topics of the target.
	completed      map[string]bool   // These are the copies that createMissing has created or extended.
}

// findTopics opens clients that are closed when ctx ends.
func findTopics(ctx context.Context, c connect.Config) (m *mirroredTopics, err error) {
	choice := topicsOf(c)
	m = &mirroredTopics{config: c, policy: choice.Policy, selected: kadm.TopicDetails{}, completed: map[string]bool{}}
	if m.source, m.target, err = openBoth(ctx, c); err != nil {
		return nil, err
	}
	m.offered, err = m.source.listTopics(ctx)
	if err != nil {
		return nil, err
	}
	for topic, detail := range m.offered {
		copies, err := choice.Copies(topic)
		if err != nil {
			return nil, err
		}
		if copies && len(detail.Partitions) > 0 {
			m.selected[topic] = detail
		}
	}
	m.existing, err = m.target.listTopics(ctx)
	return m, err
}

// leaveOut removes the topics that fail a check, which may be nil, from the selection, and returns why.
func (m *mirroredTopics) leaveOut(check topicCheck) error {
	if check == nil {
		return nil
	}
	var reasons []error
	for _, topic := range m.selected.Names() {
		if err := check(topic, m.offered.Has); err != nil {
			delete(m.selected, topic)
			reasons = append(reasons, err)
		}
	}
	return firstOf(reasons)
}

// copyOf returns the zero value if the target lacks the copy of a topic.
func (m *mirroredTopics) copyOf(topic string) kadm.TopicDetail {
	return m.existing[m.policy.Remote(topic)]
}

func (m *mirroredTopics) partitionCounts() map[string]int {
	counts := map[string]int{}
	for topic, detail := range m.selected {
		counts[topic] = len(detail.Partitions)
	}
	return counts
}

// copyableCounts is partitionCounts without the partitions that createMissing could not create.
func (m *mirroredTopics) copyableCounts() map[string]int {
	counts := m.partitionCounts()
	for _, topic := range m.incomplete() {
		if !m.completed[m.policy.Remote(topic)] {
			counts[topic] = len(m.copyOf(topic).Partitions)
		}
	}
	return counts
}

func (m *mirroredTopics) selectsAny(expression string) bool {
	pattern, _ := naming.Compile([]string{expression}) // An item that is valid only beside the others matches nothing.
	return slices.ContainsFunc(m.selected.Names(), func(topic string) bool {
		matches, _ := pattern.Match(topic)
		return matches
	})
}

// incomplete returns the source's topics whose copies are missing or have too few partitions.
func (m *mirroredTopics) incomplete() []string {
	return slices.DeleteFunc(m.selected.Names(), func(topic string) bool {
		return len(m.copyOf(topic).Partitions) >= len(m.selected[topic].Partitions)
	})
}

// createMissing creates topics and adds partitions. It goes on after a topic that fails.
func (m *mirroredTopics) createMissing(ctx context.Context) error {
	if isDryRun(ctx) {
		return nil
	}
	var missing []string
	var errs []error
	for _, topic := range m.incomplete() {
		if m.copyOf(topic).Topic == "" {
			missing = append(missing, topic)
		} else {
			errs = append(errs, m.addPartitions(ctx, topic))
		}
	}
	if err := m.resetSyncs(ctx, missing); err != nil {
		return err
	}
	for len(missing) > 0 {
		n := m.fitRequest(missing)
		errs = append(errs, m.create(ctx, missing[:n]))
		missing = missing[n:]
	}
	return firstOf(errs)
}

// fitRequest returns how many of the topics to create at once.
func (m *mirroredTopics) fitRequest(topics []string) int {
	partitions := 0
	for i, topic := range topics {
		partitions += len(m.selected[topic].Partitions)
		if i > 0 && partitions > partitionsPerRequest {
			return i
		}
	}
	return len(topics)
}

// creations has the requests for copies, by their names.
type creations map[string]kmsg.CreateTopicsRequestTopic

func (m *mirroredTopics) create(ctx context.Context, topics []string) error {
	var errs []error
	pending := creations{}
	configs := m.source.describeConfigs(ctx, topics)
	for _, topic := range topics {
		request, err := m.creationOf(topic, configs[topic])
		if err != nil {
			errs = append(errs, err)
			continue
		}
		pending[request.Topic] = request
	}

	// This ends, since a request is only repeated with one setting less.
	for len(pending) > 0 {
		again, refusals := m.tryCreating(ctx, pending)
		errs = append(errs, refusals...)
		pending = again
	}
	return firstOf(errs)
}

func (m *mirroredTopics) creationOf(topic string, source topicConfigs) (kmsg.CreateTopicsRequestTopic, error) {
	request := kmsg.NewCreateTopicsRequestTopic()
	if source.err != nil {
		return request, source.err
	}
	settings, err := wantedSettings(m.config, source.settings)
	if err != nil {
		return request, err
	}

	request.Topic = m.policy.Remote(topic)
	request.NumPartitions = int32(len(m.selected[topic].Partitions))
	request.ReplicationFactor = int16(m.config.Int("replication.factor"))
	for name, value := range settings {
		if value != nil {
			request.Configs = append(request.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: name, Value: value})
		}
	}
	return request, nil
}

// tryCreating returns the requests to repeat.
//
// Differs from Kafka, which does not create a topic with a setting of another release or vendor.
func (m *mirroredTopics) tryCreating(ctx context.Context, pending creations) (again creations, refusals []error) {
	req := kmsg.NewPtrCreateTopicsRequest()
	for _, name := range slices.Sorted(maps.Keys(pending)) {
		req.Topics = append(req.Topics, pending[name])
	}
	resp, err := req.RequestWith(ctx, m.target.client)
	if err != nil {
		return nil, []error{m.target.explain(err, "create topics", "Create on them")}
	}

	again = creations{}
	log := kafkaclient.LogFrom(ctx)
	for _, result := range resp.Topics {
		request := pending[result.Topic]
		unknown := unknownSetting(request, result)
		switch err := client.CodeError(result.ErrorCode, result.ErrorMessage); {
		case err == nil:
			log.Info("created a topic", "topic", result.Topic, "cluster", m.target.alias)
			m.completed[result.Topic] = true
		case errors.Is(err, kerr.TopicAlreadyExists):
			m.completed[result.Topic] = true
		case unknown != "":
			log.Warn("leaving out a setting that the target does not have", "topic", result.Topic, "setting", unknown)
			request.Configs = slices.DeleteFunc(request.Configs, func(s kmsg.CreateTopicsRequestTopicConfig) bool {
				return s.Name == unknown
			})
			again[result.Topic] = request
		default:
			refusals = append(refusals, m.target.explainCreation(err, result.Topic, "replication.factor"))
		}
	}
	return again, refusals
}

func (m *mirroredTopics) addPartitions(ctx context.Context, topic string) error {
	name, count := m.policy.Remote(topic), len(m.selected[topic].Partitions)
	results, err := m.target.admin.UpdatePartitions(ctx, count, name)
	// The count is invalid if the topic has that many partitions by now.
	if result := results[name]; err == nil && !errors.Is(result.Err, kerr.InvalidPartitions) {
		err = client.WithMessage(result.Err, &result.ErrMessage)
	}
	m.completed[name] = err == nil
	return m.target.explain(err, fmt.Sprintf("give topic %s %d partitions", name, count), "Alter on the topic")
}
