// SPDX-License-Identifier: Apache-2.0

package apply

import (
	"cmp"
	"context"
	"errors"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/cli/apply/manifest"
	"gregor/internal/cli/apply/plan"
	"gregor/internal/cli/command"
	"gregor/internal/client"
	"gregor/internal/client/admin"
)

// requests changes topics and quotas, or only asks whether that would work. Refusals are manifest.Problems.
type requests struct {
	to           kmsg.Requestor
	validateOnly bool
}

const controllerTimeoutMillis = 15_000

// topicResults turns the errors of a response into problems with the lines of a file.
type topicResults struct {
	topics map[string]manifest.Topic
	// expected is no problem: a repeated request gets it if the first had its effect. The run's last comparison makes sure.
	expected error
	problems manifest.Problems
}

func resultsFor(topics []manifest.Topic, expected error) *topicResults {
	r := &topicResults{topics: map[string]manifest.Topic{}, expected: expected}
	for _, t := range topics {
		r.topics[t.Name] = t
	}
	return r
}

func (r *topicResults) add(name string, code int16, message *string) {
	err := client.CodeError(code, message)
	if err != nil && !errors.Is(err, r.expected) {
		r.problems.Addf(blamedLine(r.topics[name], code, command.Deref(message)), "topic %s: %w", name, err)
	}
}

// blamedLine returns the line of the setting that a broker's message names first, or else that of the topic.
func blamedLine(t manifest.Topic, code int16, message string) int {
	switch code {
	case kerr.InvalidReplicationFactor.Code:
		return cmp.Or(t.ReplicasLine, t.Line)
	case kerr.InvalidPartitions.Code:
		return cmp.Or(t.PartitionsLine, t.Line)
	}

	lines := map[string]int{}
	for _, s := range t.Config {
		lines[s.Name] = s.Line
	}
	for word := range strings.FieldsSeq(message) {
		if line, ok := lines[strings.Trim(word, ".,:;'`()")]; ok {
			return line
		}
	}
	return t.Line
}

// ifRepeated returns the error that a repeated request may get. A validation has no effect, so it expects none.
func (r requests) ifRepeated(err error) error {
	if r.validateOnly {
		return nil
	}
	return err
}

func (r requests) create(ctx context.Context, topics []manifest.Topic) error {
	req := kmsg.NewPtrCreateTopicsRequest()
	req.ValidateOnly, req.TimeoutMillis = r.validateOnly, controllerTimeoutMillis
	for _, t := range topics {
		topic := kmsg.CreateTopicsRequestTopic{
			Topic: t.Name, NumPartitions: int32(cmp.Or(t.Partitions, -1)), ReplicationFactor: int16(cmp.Or(t.Replicas, -1)),
		}
		for _, s := range t.Config {
			topic.Configs = append(topic.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: s.Name, Value: &s.Value})
		}
		req.Topics = append(req.Topics, topic)
	}

	resp, err := req.RequestWith(ctx, r.to)
	if err != nil {
		return err
	}

	results := resultsFor(topics, kerr.TopicAlreadyExists)
	for _, t := range resp.Topics {
		results.add(t.Topic, t.ErrorCode, t.ErrorMessage)
	}
	return results.problems.Err()
}

func (r requests) grow(ctx context.Context, topics []manifest.Topic) error {
	req := kmsg.NewPtrCreatePartitionsRequest()
	req.ValidateOnly, req.TimeoutMillis = r.validateOnly, controllerTimeoutMillis
	for _, t := range topics {
		req.Topics = append(req.Topics, kmsg.CreatePartitionsRequestTopic{Topic: t.Name, Count: int32(t.Partitions)})
	}

	resp, err := req.RequestWith(ctx, r.to)
	if err != nil {
		return err
	}

	results := resultsFor(topics, r.ifRepeated(kerr.InvalidPartitions))
	for _, t := range resp.Topics {
		results.add(t.Topic, t.ErrorCode, t.ErrorMessage)
	}
	return results.problems.Err()
}

func settingChanges(set []manifest.Setting, remove []string) (changes []kmsg.IncrementalAlterConfigsRequestResourceConfig) {
	type operation = kmsg.IncrementalAlterConfigsRequestResourceConfig
	for _, s := range set {
		changes = append(changes, operation{Name: s.Name, Op: kmsg.IncrementalAlterConfigOpSet, Value: &s.Value})
	}
	for _, name := range remove {
		changes = append(changes, operation{Name: name, Op: kmsg.IncrementalAlterConfigOpDelete})
	}
	return changes
}

func (r requests) configure(ctx context.Context, steps []plan.Settings) error {
	req := kmsg.NewPtrIncrementalAlterConfigsRequest()
	req.ValidateOnly = r.validateOnly
	var topics []manifest.Topic
	for _, step := range steps {
		req.Resources = append(req.Resources, kmsg.IncrementalAlterConfigsRequestResource{
			ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: step.Topic.Name, Configs: settingChanges(step.Set, step.Remove),
		})
		topics = append(topics, step.Topic)
	}

	resp, err := req.RequestWith(ctx, r.to)
	if err != nil {
		return err
	}

	results := resultsFor(topics, nil)
	for _, t := range resp.Resources {
		results.add(t.ResourceName, t.ErrorCode, t.ErrorMessage)
	}
	return results.problems.Err()
}

func (r requests) deleteTopics(ctx context.Context, topics []manifest.Topic) error {
	req := kmsg.NewPtrDeleteTopicsRequest()
	req.TimeoutMillis = controllerTimeoutMillis
	for _, t := range topics {
		req.TopicNames = append(req.TopicNames, t.Name)
		req.Topics = append(req.Topics, kmsg.DeleteTopicsRequestTopic{Topic: &t.Name})
	}

	resp, err := req.RequestWith(ctx, r.to)
	if err != nil {
		return err
	}

	results := resultsFor(topics, kerr.UnknownTopicOrPartition)
	for _, t := range resp.Topics {
		results.add(command.Deref(t.Topic), t.ErrorCode, t.ErrorMessage)
	}
	return results.problems.Err()
}

func (r requests) setQuotas(ctx context.Context, steps []plan.Limits) error {
	req := kmsg.NewPtrAlterClientQuotasRequest()
	req.ValidateOnly = r.validateOnly
	lines := map[manifest.Entity]int{}
	for _, step := range steps {
		req.Entries = append(req.Entries, quotaEntry(step))
		lines[step.Entity] = step.Line
	}

	resp, err := req.RequestWith(ctx, r.to)
	if err != nil {
		return err
	}

	var problems manifest.Problems
	for _, result := range resp.Entries {
		var parts []admin.EntityPart
		for _, part := range result.Entity {
			parts = append(parts, admin.EntityPart{Type: part.Type, Name: part.Name})
		}
		if err := client.CodeError(result.ErrorCode, result.ErrorMessage); err != nil {
			problems.Addf(lines[entityOf(parts)], "quota of %s: %w", entityOf(parts), err)
		}
	}
	return problems.Err()
}

func quotaEntry(step plan.Limits) (entry kmsg.AlterClientQuotasRequestEntry) {
	e := step.Entity
	for kind, name := range map[string]string{admin.QuotaUser: e.User, admin.QuotaClient: e.Client, admin.QuotaIP: e.IP} {
		if name == manifest.Default {
			entry.Entity = append(entry.Entity, kmsg.AlterClientQuotasRequestEntryEntity{Type: kind})
		} else if name != "" {
			entry.Entity = append(entry.Entity, kmsg.AlterClientQuotasRequestEntryEntity{Type: kind, Name: &name})
		}
	}

	for _, v := range step.Set {
		entry.Ops = append(entry.Ops, kmsg.AlterClientQuotasRequestEntryOp{Key: v.Key, Value: v.Value})
	}
	for _, key := range step.Remove {
		entry.Ops = append(entry.Ops, kmsg.AlterClientQuotasRequestEntryOp{Key: key, Remove: true})
	}
	return entry
}
