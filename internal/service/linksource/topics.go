// SPDX-License-Identifier: Apache-2.0

package linksource

import (
	"context"
	"errors"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/broker/link/plan"
	"gregor/internal/client"
	"gregor/internal/client/admin"
	"gregor/internal/client/fetch"
)

func (s *source) Describe(ctx context.Context, topics []string) (*plan.Cluster, error) {
	c, err := s.connect()
	if err != nil {
		return nil, err
	}
	req := kmsg.NewPtrMetadataRequest()
	req.AllowAutoTopicCreation = false
	for _, name := range topics {
		req.Topics = append(req.Topics, kmsg.MetadataRequestTopic{Topic: &name})
	}
	resp, err := req.RequestWith(ctx, c)
	if err != nil {
		c.failed.Store(true)
		return nil, s.explain(err)
	}
	if resp.Version < metadataWithoutCreation {
		return nil, errTooOld
	}

	cluster := &plan.Cluster{Topics: map[string]*plan.SourceTopic{}, LacksIDs: resp.Version < metadataWithIDs}
	if resp.ClusterID != nil {
		cluster.ID = *resp.ClusterID
	}
	for _, t := range resp.Topics {
		if t.Topic != nil && !t.IsInternal && t.ErrorCode != kerr.UnknownTopicOrPartition.Code {
			cluster.Topics[*t.Topic] = sourceTopic(&t)
			cluster.LacksIDs = cluster.LacksIDs || (t.ErrorCode == 0 && t.TopicID == [16]byte{})
		}
	}
	return cluster, nil
}

func sourceTopic(t *kmsg.MetadataResponseTopic) *plan.SourceTopic {
	topic := &plan.SourceTopic{ID: t.TopicID, Err: refusal(t.ErrorCode, "Describe")}
	topic.Leaders = slices.Repeat([]plan.Leader{{Broker: -1}}, len(t.Partitions))
	for _, p := range t.Partitions {
		if p.Partition < 0 || int(p.Partition) >= len(t.Partitions) {
			topic.Err = fetch.ErrIncomplete
			break
		}
		topic.Leaders[p.Partition] = plan.Leader{Broker: p.Leader, Epoch: p.LeaderEpoch}
		// A reassignment adds replicas for a while.
		if topic.Replicas == 0 || len(p.Replicas) < int(topic.Replicas) {
			topic.Replicas = int16(len(p.Replicas))
		}
	}
	if t.TopicID == [16]byte{} {
		topic.IdentifyByName(*t.Topic)
	}
	return topic
}

func (s *source) TopicSettings(ctx context.Context, topics []string) (map[string]plan.SourceSettings, error) {
	return s.settings(ctx, kmsg.ConfigResourceTypeTopic, topics)
}

func (s *source) GroupSettings(ctx context.Context, groups []string) (map[string]plan.SourceSettings, error) {
	c, err := s.connect()
	if err != nil || len(groups) == 0 {
		return nil, err
	}
	versions, err := admin.ReadVersions(ctx, c)
	if err != nil {
		return nil, s.explain(err)
	}
	if versions.Has(kmsg.Metadata, metadataOfKafka4) {
		return s.settings(ctx, kmsg.ConfigResourceTypeGroupConfig, groups)
	}

	// An older Kafka would log an error for the request.
	none := map[string]plan.SourceSettings{}
	for _, id := range groups {
		none[id] = plan.SourceSettings{}
	}
	return none, nil
}

func (s *source) GroupsWithSettings(ctx context.Context) ([]string, error) {
	c, err := s.connect()
	if err != nil {
		return nil, err
	}
	switch versions, err := admin.ReadVersions(ctx, c); {
	case err != nil:
		return nil, s.explain(err)
	case !versions.Has(kmsg.Metadata, metadataOfKafka4):
		return nil, nil // No group has settings.
	case !versions.Has(kmsg.ListConfigResources, listingWithGroups):
		return nil, errNoListing
	}

	groups, err := admin.GroupsWithSettings(ctx, c)
	if errors.Is(err, kerr.ClusterAuthorizationFailed) {
		return nil, &client.Error{Err: err, Text: "The link's user lacks the permission DescribeConfigs on the source's cluster. Add that ACL there."}
	}
	return groups, s.explain(err)
}

// resourcesAtOnce bounds the size of one answer with settings.
const resourcesAtOnce = 500

func (s *source) settings(ctx context.Context, kind kmsg.ConfigResourceType, names []string) (map[string]plan.SourceSettings, error) {
	c, err := s.connect()
	if err != nil {
		return nil, err
	}
	all := map[string]plan.SourceSettings{}
	for some := range slices.Chunk(names, resourcesAtOnce) {
		req := kmsg.NewPtrDescribeConfigsRequest()
		for _, name := range some {
			req.Resources = append(req.Resources, kmsg.DescribeConfigsRequestResource{ResourceType: kind, ResourceName: name})
			all[name] = plan.SourceSettings{Err: fetch.ErrIncomplete}
		}
		resp, err := req.RequestWith(ctx, c)
		if err != nil {
			return nil, s.explain(err)
		}
		for _, r := range resp.Resources {
			all[r.ResourceName] = sourceSettings(&r, resp.Version)
		}
	}
	return all, nil
}

func sourceSettings(r *kmsg.DescribeConfigsResponseResource, version int16) plan.SourceSettings {
	settings := plan.SourceSettings{Values: map[string]plan.SourceValue{}, Err: refusal(r.ErrorCode, "DescribeConfigs")}
	if r.ResourceType != kmsg.ConfigResourceTypeTopic && errors.Is(settings.Err, kerr.InvalidRequest) {
		settings.Err = nil // Groups have settings only from Kafka 4.0 on.
	}
	for _, c := range r.Configs {
		if c.Value != nil {
			own := c.Source == kmsg.ConfigSourceDynamicTopicConfig || c.Source == kmsg.ConfigSourceGroupConfig
			own = own || (version == 0 && !c.IsDefault)
			settings.Values[c.Name] = plan.SourceValue{Text: *c.Value, Own: own}
		}
	}
	if r.ResourceType == kmsg.ConfigResourceTypeTopic && settings.Err == nil {
		translateTimestampLimits(settings.Values)
	}
	return settings
}
