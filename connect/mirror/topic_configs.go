// SPDX-License-Identifier: Apache-2.0

package mirror

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/connect"
	"gregor/internal/client"
	"gregor/internal/protocol/expect"
)

const excludeAdvice = "add the setting to config.properties.exclude"

type topicConfig = kmsg.DescribeConfigsResponseResourceConfig

// topicConfigs are the settings of one topic, or the reason why they are not known.
type topicConfigs struct {
	settings []topicConfig
	err      error
}

// describeConfigs returns an entry for each of the topics.
func (k *cluster) describeConfigs(ctx context.Context, topics []string) map[string]topicConfigs {
	req := kmsg.NewPtrDescribeConfigsRequest()
	for _, topic := range topics {
		resource := kmsg.DescribeConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: topic}
		req.Resources = append(req.Resources, resource)
	}
	resp, err := req.RequestWith(ctx, k.client)
	answers := map[string]topicConfigs{}
	if err == nil {
		for _, r := range resp.Resources {
			answers[r.ResourceName] = topicConfigs{r.Configs, client.CodeError(r.ErrorCode, r.ErrorMessage)}
		}
	}

	for _, topic := range topics {
		answer, ok := answers[topic]
		if !ok {
			answer.err = cmp.Or(err, error(kerr.UnknownTopicOrPartition))
		}
		answer.err = k.explain(answer.err, "read the settings of topic "+topic, "DescribeConfigs on the topic")
		answers[topic] = answer
	}
	return answers
}

// valueOf returns "" for a setting that a topic's brokers do not have.
func valueOf(settings []topicConfig, name string) string {
	for _, s := range settings {
		if s.Name == name && s.Value != nil {
			return *s.Value
		}
	}
	return ""
}

// isDefault also understands brokers before Kafka 1.1, which only say whether the topic itself has a setting.
// If a copy has such a broker's defaults, removing them could shorten its retention, so a setting can keep them.
func isDefault(c connect.Config, s topicConfig) bool {
	return s.Source == kmsg.ConfigSourceDefaultConfig || (s.IsDefault && !c.Bool(brokerDefaults))
}

// wantedSettings returns what the copy of a topic should have, with nil for the target's default. Settings that it
// does not name are the target's own business (Kafka: MirrorSourceConnector.targetConfig).
//
// Differs from Kafka: gregor.* is left out, since Apache Kafka refuses it, and it may forbid writing to the copy.
func wantedSettings(c connect.Config, source []topicConfig) (map[string]*string, error) {
	excluded := patternsOf(c, "config.properties.exclude")
	wanted := map[string]*string{}
	isConditional := valueOf(source, expect.Setting) == expect.Conditional
	for _, s := range source {
		isExcluded, err := excluded.Match(s.Name)
		if err != nil {
			return nil, err
		}
		isLocal := s.Source == kmsg.ConfigSourceStaticBrokerConfig || strings.HasPrefix(s.Name, "gregor.")
		switch {
		case isExcluded || isLocal || s.ReadOnly || s.IsSensitive:
		case isConditional && (s.Name == "retention.ms" || s.Name == "retention.bytes"):
			wanted[s.Name] = s.Value // This default comes from gregor.keys, which the copy lacks.
		case isDefault(c, s) && c.String("use.defaults.from") == "target":
			wanted[s.Name] = nil
		default:
			wanted[s.Name] = s.Value
		}
	}

	// Differs from Kafka, where a copy refuses timestamps that its source took: records have aged when they are copied,
	// and brokers before 4.0 take any time in the future by default.
	delete(wanted, maxBefore)
	isExcluded, err := excluded.Match(maxAfter)
	after := limitOf(cmp.Or(valueOf(source, maxAfter), valueOf(source, maxDifference)))
	if !isExcluded && after > defaultMaxAfter.Milliseconds() {
		wanted[maxAfter] = new(strconv.FormatInt(after, 10))
	}
	return wanted, err
}

// unknownSetting returns the setting of a request that the brokers do not have, or "" if they refuse anything else.
// Only the message tells that from a refused value, without which a copy might keep its records for a shorter time.
func unknownSetting(asked kmsg.CreateTopicsRequestTopic, result kmsg.CreateTopicsResponseTopic) string {
	if result.ErrorCode != kerr.InvalidConfig.Code || result.ErrorMessage == nil {
		return ""
	}

	_, rest, _ := strings.Cut(*result.ErrorMessage, "Unknown topic config name: ")
	name, _, _ := strings.Cut(rest, " ")
	for _, s := range asked.Configs {
		if s.Name == strings.TrimRight(name, ".,;:") {
			return s.Name
		}
	}
	return ""
}

// alterations returns the changes that give a topic the wanted settings, as far as its cluster knows them.
func alterations(wanted map[string]*string, current []topicConfig) (changes []kadm.AlterConfig) {
	for _, s := range current {
		value, isWanted := wanted[s.Name]
		isOwn := s.Source == kmsg.ConfigSourceDynamicTopicConfig
		switch {
		case !isWanted:
		case value == nil && isOwn:
			changes = append(changes, kadm.AlterConfig{Op: kadm.DeleteConfig, Name: s.Name})
		case value != nil && (!isOwn || s.Value == nil || *s.Value != *value):
			changes = append(changes, kadm.AlterConfig{Op: kadm.SetConfig, Name: s.Name, Value: value})
		}
	}
	return changes
}

// syncConfigs changes the settings of all copies that differ from their topics'.
func (m *mirroredTopics) syncConfigs(ctx context.Context) error {
	topics := slices.DeleteFunc(m.selected.Names(), func(topic string) bool { return m.copyOf(topic).Topic == "" })
	if len(topics) == 0 || isDryRun(ctx) {
		return nil
	}
	var copies []string
	for _, topic := range topics {
		copies = append(copies, m.policy.Remote(topic))
	}
	source := m.source.describeConfigs(ctx, topics)
	target := m.target.describeConfigs(ctx, copies)

	var errs []error
	for i, topic := range topics {
		errs = append(errs, m.syncCopy(ctx, copies[i], source[topic], target[copies[i]]))
	}
	return firstOf(errs)
}

func (m *mirroredTopics) syncCopy(ctx context.Context, name string, source, target topicConfigs) error {
	if source.err != nil {
		return source.err
	}
	if target.err != nil {
		return target.err
	}

	wanted, err := wantedSettings(m.config, source.settings)
	if err != nil {
		return err
	}
	return m.target.alterConfigs(ctx, name, alterations(wanted, target.settings))
}

func (k *cluster) alterConfigs(ctx context.Context, topic string, changes []kadm.AlterConfig) error {
	if len(changes) == 0 {
		return nil
	}
	results, err := k.admin.AlterTopicConfigs(ctx, changes, topic)
	if err == nil && len(results) == 1 {
		err = client.WithMessage(results[0].Err, &results[0].ErrMessage)
	}
	err = k.explain(err, "change the settings of topic "+topic, "AlterConfigs on the topic, or set sync.topic.configs.enabled=false")
	if errors.Is(err, kerr.InvalidConfig) || errors.Is(err, kerr.PolicyViolation) {
		return fmt.Errorf("%w; %s", err, excludeAdvice)
	}
	return err
}
