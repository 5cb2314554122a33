// SPDX-License-Identifier: Apache-2.0

package retention

import (
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/client"
	"gregor/internal/config"
)

// topicsPerRequest keeps a request for the settings of a large cluster below the brokers' limits.
const topicsPerRequest = 1000

// GroupKeys are the settings of a topic by which its retention waits for groups.
var GroupKeys = []string{config.TopicRetentionGroups, config.TopicRetentionFinishedMs}

// GroupSettings has the values of GroupKeys by topic.
type GroupSettings map[string]map[string]string

// Naming returns the sorted topics whose retention waits for a group.
func (s GroupSettings) Naming(group string) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(s)), func(topic string) bool {
		return !slices.Contains(config.GroupRetentionOf(s[topic]).Groups, group)
	})
}

// ReadGroupSettings reads the given topics, or all if none is given. It leaves out those that do not exist. After an error, it also
// returns what it could read.
func ReadGroupSettings(ctx context.Context, send client.Send, topics ...string) (all GroupSettings, failure error) {
	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()

	all = GroupSettings{}
	if len(topics) == 0 {
		raw, err := send(ctx, kmsg.NewPtrMetadataRequest())
		if err != nil {
			return all, err
		}
		for _, t := range raw.(*kmsg.MetadataResponse).Topics {
			if t.Topic != nil && !t.IsInternal {
				topics = append(topics, *t.Topic)
			}
		}
	}

	for part := range slices.Chunk(topics, topicsPerRequest) {
		req := kmsg.NewPtrDescribeConfigsRequest()
		for _, name := range part {
			req.Resources = append(req.Resources, kmsg.DescribeConfigsRequestResource{
				ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: name, ConfigNames: GroupKeys,
			})
		}
		raw, err := send(ctx, req)
		if err != nil {
			return all, err
		}
		for _, r := range raw.(*kmsg.DescribeConfigsResponse).Resources {
			if err := client.CodeError(r.ErrorCode, r.ErrorMessage); err != nil && !errors.Is(err, kerr.UnknownTopicOrPartition) {
				failure = err
			}
			all.add(r)
		}
	}
	return all, failure
}

func (s GroupSettings) add(r kmsg.DescribeConfigsResponseResource) {
	own := map[string]string{}
	for _, c := range r.Configs {
		if c.Value != nil {
			own[c.Name] = *c.Value
		}
	}
	if config.GroupRetentionOf(own).Waits() {
		s[r.ResourceName] = own
	}
}
