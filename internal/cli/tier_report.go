// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/base/wait"
	"gregor/internal/cli/command"
	"gregor/internal/diagnose/activity"
)

// unreportedAttempts is how often the brokers are asked while a partition's leader does not report it, as when it has just moved.
const unreportedAttempts = 5

// report asks all brokers about one topic, or about all if topic is empty. It waits for a broker that has failed to leave the cluster.
func (s tierSession) report(ctx context.Context, topic string) (*tierReport, error) {
	ctx, cancel := context.WithTimeout(ctx, s.Deadline())
	defer cancel()
	defer s.Env.NoticeIfSlow("waiting for the cluster at %s", s.Brokers)()
	var topics []kmsg.MetadataRequestTopic
	if topic != "" {
		topics = []kmsg.MetadataRequestTopic{{Topic: &topic}}
	}

	for attempt := 1; ; attempt++ {
		m, err := tierMetadata(ctx, s.client, topics) // That also gives this client the brokers' addresses.
		if err != nil {
			return nil, err
		}

		r, err := s.askAll(ctx, m, topic)
		if err == nil && (r.unreported == 0 || attempt >= unreportedAttempts) {
			return r, r.checkTiered(topic)
		}
		if err != nil && !isPassing(activity.TierResponse{}, err) {
			return nil, err
		}
		if wait.Sleep(ctx, tierBackoff.Delay(attempt)) != nil {
			return r, err
		}
	}
}

func (s tierSession) askAll(ctx context.Context, m *kmsg.MetadataResponse, topic string) (*tierReport, error) {
	slices.SortFunc(m.Brokers, func(a, b kmsg.MetadataResponseBroker) int { return cmp.Compare(a.NodeID, b.NodeID) })
	r := &tierReport{Deleting: []string{}}
	req := activity.TierRequest{Operation: activity.TierStatus, Topic: topic}
	var topics []string
	for _, b := range m.Brokers {
		resp, err := s.asker().sendWatched(ctx, b.NodeID, s.anyBroker, req)
		if err != nil {
			return nil, fmt.Errorf("broker %d: %w", b.NodeID, err)
		}
		r.add(b.NodeID, resp)
		topics = append(topics, resp.Topics...)
	}

	r.match(m, topics)
	if topic != "" {
		return r, nil
	}

	var err error
	if r.HiddenTopics, err = s.hiddenTopics(ctx, m); err != nil {
		return nil, err
	}
	return r, nil
}

// hiddenTopics counts the topics that m lacks because the user may not describe them.
func (s tierSession) hiddenTopics(ctx context.Context, m *kmsg.MetadataResponse) (command.HiddenTopics, error) {
	if err := command.CheckStoppedBrokers(ctx, s.quick); err != nil {
		return 0, err
	}

	listed := map[string]bool{}
	for _, t := range m.Topics {
		listed[command.Deref(t.Topic)] = true
	}
	var brokers []kmsg.Requestor
	for _, b := range m.Brokers {
		brokers = append(brokers, s.quick.Broker(int(b.NodeID)))
	}
	return command.FindHiddenTopics(ctx, brokers, func(topic string) bool { return listed[topic] })
}

// match keeps one report of each partition in the metadata, and counts those that have none. The brokers were asked one after
// another, so a partition whose leader has moved may have two or none. topics are known to be tiered or backed up.
func (r *tierReport) match(m *kmsg.MetadataResponse, topics []string) {
	reported := map[string]map[int32]tierPartition{}
	for _, topic := range topics {
		reported[topic] = map[int32]tierPartition{}
	}
	for _, p := range r.Partitions {
		if reported[p.Topic] == nil {
			reported[p.Topic] = map[int32]tierPartition{}
		}
		reported[p.Topic][p.Partition] = p
	}

	r.Partitions = []tierPartition{}
	for _, topic := range m.Topics {
		ofTopic := reported[*cmp.Or(topic.Topic, new(""))]
		for _, described := range topic.Partitions {
			switch p, found := ofTopic[described.Partition]; {
			case found:
				p.replicas = described.Replicas
				r.Partitions = append(r.Partitions, p)
			case described.Leader < 0:
				r.Leaderless++
			case ofTopic != nil:
				r.Leaderless++
				r.unreported++
			}
		}
	}

	slices.SortFunc(r.Partitions, func(a, b tierPartition) int {
		return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition))
	})
}

func (r *tierReport) checkTiered(topic string) error {
	if !slices.ContainsFunc(r.Brokers, func(b tierBroker) bool { return b.URL != "" }) {
		return errors.New("the brokers have no store. Tiered storage needs remote.log.storage.system.enable=true and gregor.tier.url")
	}
	if topic != "" && len(r.Partitions)+r.Leaderless == 0 {
		return fmt.Errorf("topic %s is not tiered. Turn that on with: gregor config set %[1]s remote.storage.enable=true", topic)
	}
	return nil
}
