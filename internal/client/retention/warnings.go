// SPDX-License-Identifier: Apache-2.0

package retention

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/client"
	"gregor/internal/client/units"
	"gregor/internal/config"
)

// Change has the new values of some settings. nil removes a setting.
type Change map[string]*string

// Touches tells whether the change sets or removes one of the settings.
func (c Change) Touches(keys ...string) bool {
	return slices.ContainsFunc(keys, func(key string) bool { _, changes := c[key]; return changes })
}

// ApplyTo returns a copy of the settings with the change made.
func (c Change) ApplyTo(own map[string]string) map[string]string {
	after := map[string]string{}
	maps.Copy(after, own)
	for key, value := range c {
		delete(after, key)
		if value != nil {
			after[key] = *value
		}
	}
	return after
}

// HowToKeep follows a Warning that is shown after the change.
const HowToKeep = "That begins with the brokers' next check, so undo the change at once if it is a mistake."

// readTimeout bounds each of the two reads of a check, so that a broker that hangs does not prevent a change.
const readTimeout = 5 * time.Second

// String is a clause such as "retention.ms changes from -1 to 7d".
func (l Loss) String() string {
	return fmt.Sprintf("%s changes from %s to %s", l.Key, Format(l.Key, l.From), Format(l.Key, l.To))
}

// Format writes the value of a Loss for people.
func Format(key, value string) string {
	if value == "" {
		return "none"
	}
	return units.Format(key, value)
}

// Warning returns sentences about the records that a change of a topic or of brokers lets the brokers delete, or "" if there are
// none. It must be called before the change. What cannot be read counts as a possible loss. An empty name means all brokers.
func Warning(ctx context.Context, send client.Send, kind kmsg.ConfigResourceType, name string, change Change) string {
	switch {
	case kind == kmsg.ConfigResourceTypeTopic && (change.Touches(Keys...) || change.Touches(config.TopicProtected) ||
		change.Touches(GroupKeys...)):
		return topicWarning(ctx, send, name, change)
	case kind == kmsg.ConfigResourceTypeBroker && change.Touches(brokerKeys()...):
		return brokerWarning(readBrokers(ctx, send, name), name == "", change)
	}
	return ""
}

func topicWarning(ctx context.Context, send client.Send, name string, change Change) string {
	t, err := ReadTopic(ctx, send, name)
	if err != nil {
		return fmt.Sprintf("This change may delete records of topic %s, whose settings cannot be read: %s.",
			name, strings.TrimSuffix(client.ErrorText(err), "."))
	}
	losses := t.Losses(change.ApplyTo(t.Own), readDefaults(ctx, send))
	return strings.TrimSpace(lossText("topic "+name, losses) + " " + t.HarmOf(losses))
}

// ReadTopic returns all settings of a topic.
func ReadTopic(ctx context.Context, send client.Send, name string) (Topic, error) {
	t := Topic{Own: map[string]string{}, Inherited: map[string]string{}}
	described, err := describe(ctx, send, kmsg.ConfigResourceTypeTopic, name)
	for _, s := range described {
		if s.Value != nil && s.Source == kmsg.ConfigSourceDynamicTopicConfig {
			t.Own[s.Name] = *s.Value
		} else if s.Value != nil {
			t.Inherited[s.Name] = *s.Value
		}
	}
	return t, err
}

// Value returns the described value of a setting, or "".
func (t Topic) Value(key string) string {
	if value, isOwn := t.Own[key]; isOwn {
		return value
	}
	return t.Inherited[key]
}

// readDefaults returns the Defaults of each broker that answers.
func readDefaults(ctx context.Context, send client.Send) (defaults []Values) {
	for _, settings := range ReadBrokers(ctx, send) {
		defaults = append(defaults, Defaults(settings))
	}
	return defaults
}

func lossText(whose string, losses []Loss) string {
	if len(losses) == 0 {
		return ""
	}
	var clauses []string
	for _, l := range losses {
		clauses = append(clauses, l.String())
	}
	return fmt.Sprintf("For %s, %s. Records that the new value does not keep are deleted.", whose, strings.Join(clauses, ", and "))
}

// brokerKeys are the broker settings that decide which records are kept.
func brokerKeys() []string {
	keys := []string{config.HoldRetention}
	for _, key := range config.RetentionKeys {
		for _, source := range config.Topics.Lookup(key).From {
			keys = append(keys, source.Name)
		}
	}
	return keys
}

const holdEnds = "Retention and compaction begin again: they delete the records that the present settings of the topics do not keep, " +
	"and old backup points expire."

// brokerWarning ignores the brokers' cleanup policy, because a topic with a policy of its own still inherits the other values.
func brokerWarning(brokers []brokerSettings, isDefault bool, change Change) string {
	if len(brokers) == 0 {
		return "This change may delete records of all topics that inherit the setting. The brokers' present settings cannot be read."
	}
	layer := kmsg.ConfigSourceDynamicBrokerConfig
	if isDefault {
		layer = kmsg.ConfigSourceDynamicDefaultBrokerConfig
	}

	var losses []Loss
	hold := ""
	for _, b := range brokers {
		before, after := b.values(0, nil), b.values(layer, change)
		if isTrue(before[config.HoldRetention]) && !isTrue(after[config.HoldRetention]) {
			hold = holdEnds
		}
		from, to := Defaults(before), Defaults(after)
		for _, key := range config.RetentionKeys {
			isListed := slices.ContainsFunc(losses, func(l Loss) bool { return l.Key == key })
			if !isListed && keepsLess(key, from.get(key), to.get(key)) {
				losses = append(losses, Loss{key, from.get(key), to.get(key)})
			}
		}
	}
	return strings.TrimSpace(hold + " " + lossText("all topics without a value of their own", losses))
}

func isTrue(value string) bool { return strings.EqualFold(strings.TrimSpace(value), "true") }

// brokerSettings are those that one broker describes, with their synonyms.
type brokerSettings []kmsg.DescribeConfigsResponseResourceConfig

// precedence has the sources of a broker's value. The first that has a value wins.
var precedence = []kmsg.ConfigSource{
	kmsg.ConfigSourceDynamicBrokerConfig, kmsg.ConfigSourceDynamicDefaultBrokerConfig,
	kmsg.ConfigSourceStaticBrokerConfig, kmsg.ConfigSourceDefaultConfig,
}

// values returns those that are in effect after a change of one layer. The change may be nil.
func (b brokerSettings) values(layer kmsg.ConfigSource, change Change) map[string]string {
	values := map[string]string{}
	for _, s := range b {
		value := s.Value
		if change.Touches(s.Name) {
			value = valueAfter(s, layer, change[s.Name])
		}
		if value != nil {
			values[s.Name] = *value
		}
	}
	return values
}

func valueAfter(s kmsg.DescribeConfigsResponseResourceConfig, layer kmsg.ConfigSource, changed *string) *string {
	layers := map[kmsg.ConfigSource]*string{}
	for _, synonym := range s.ConfigSynonyms {
		if synonym.Name == s.Name {
			layers[synonym.Source] = synonym.Value
		}
	}
	layers[layer] = changed

	for _, source := range precedence {
		if layers[source] != nil {
			return layers[source]
		}
	}
	return nil
}

// ReadBrokers returns, for each broker that answers, the settings that Defaults needs.
func ReadBrokers(ctx context.Context, send client.Send) (all []map[string]string) {
	for _, b := range readBrokers(ctx, send, "") {
		all = append(all, b.values(0, nil))
	}
	return all
}

// readBrokers returns the settings of the broker with an id, or of all if that is empty. It leaves out those that do not answer.
func readBrokers(ctx context.Context, send client.Send, id string) []brokerSettings {
	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()

	ids := []string{id}
	if id == "" {
		raw, err := send(ctx, &kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{}})
		if err != nil {
			return nil
		}
		ids = nil
		for _, b := range raw.(*kmsg.MetadataResponse).Brokers {
			ids = append(ids, strconv.Itoa(int(b.NodeID)))
		}
	}

	all := make([]brokerSettings, len(ids))
	var asking sync.WaitGroup
	for i, id := range ids {
		asking.Go(func() { all[i], _ = describe(ctx, send, kmsg.ConfigResourceTypeBroker, id, brokerKeys()...) })
	}
	asking.Wait()
	return slices.DeleteFunc(all, func(b brokerSettings) bool { return len(b) == 0 })
}

func describe(
	ctx context.Context, send client.Send, kind kmsg.ConfigResourceType, name string, keys ...string,
) ([]kmsg.DescribeConfigsResponseResourceConfig, error) {
	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()

	raw, err := send(ctx, &kmsg.DescribeConfigsRequest{
		IncludeSynonyms: true,
		Resources:       []kmsg.DescribeConfigsRequestResource{{ResourceType: kind, ResourceName: name, ConfigNames: keys}},
	})
	if err != nil {
		return nil, err
	}
	resources := raw.(*kmsg.DescribeConfigsResponse).Resources
	if len(resources) != 1 {
		return nil, errors.New("the broker has not described them")
	}
	if err := client.CodeError(resources[0].ErrorCode, resources[0].ErrorMessage); err != nil {
		return nil, err
	}
	return resources[0].Configs, nil
}
