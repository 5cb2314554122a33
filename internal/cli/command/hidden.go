// SPDX-License-Identifier: Apache-2.0

package command

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/base/plural"
)

// Metadata leaves out the topics that the user may not describe, and does not say so. DescribeLogDirs needs only Describe on
// the cluster, and names them all, in Kafka too. So a check of the whole cluster compares the two.

// HiddenTopics is the number of topics that exist, and that the user may not describe.
type HiddenTopics int

func (n HiddenTopics) String() string {
	return plural.Phrase(int(n), "topic is", "topics are") + " hidden from this user, who needs Describe on all topics"
}

// CountHiddenTopics counts the hidden ones among the topics that brokers have logs of and that the metadata lacks. Such a
// topic may also have been created or deleted in between, so a broker is asked until it refuses one.
func CountHiddenTopics(ctx context.Context, broker kmsg.Requestor, unlisted map[string]bool) (HiddenTopics, error) {
	const perRequest = 10 // Each refusal is a record in the audit log.
	hidden := len(unlisted)
	for names := range slices.Chunk(slices.Sorted(maps.Keys(unlisted)), perRequest) {
		req := kmsg.NewPtrMetadataRequest()
		req.AllowAutoTopicCreation = false
		for _, name := range names {
			req.Topics = append(req.Topics, kmsg.MetadataRequestTopic{Topic: &name})
		}
		resp, err := req.RequestWith(ctx, broker)
		if err != nil {
			return 0, fmt.Errorf("find out whether topics are hidden: %w", err)
		}

		refused := slices.DeleteFunc(resp.Topics, func(t kmsg.MetadataResponseTopic) bool {
			return t.ErrorCode != kerr.TopicAuthorizationFailed.Code
		})
		hidden -= len(names) - len(refused)
		if len(refused) > 0 {
			break
		}
	}
	return HiddenTopics(hidden), nil
}

// FindHiddenTopics asks brokers for their logs, and counts the hidden topics. listed tells whether the metadata has a topic.
func FindHiddenTopics(ctx context.Context, brokers []kmsg.Requestor, listed func(topic string) bool) (HiddenTopics, error) {
	if len(brokers) == 0 {
		return 0, errors.New("no broker can be asked whether topics are hidden")
	}

	unlisted := map[string]bool{}
	for _, broker := range brokers {
		resp, err := kmsg.NewPtrDescribeLogDirsRequest().RequestWith(ctx, broker)
		if err == nil {
			err = kerr.ErrorForCode(resp.ErrorCode)
		}
		if err != nil {
			return 0, fmt.Errorf("find out whether topics are hidden: %w", err)
		}

		for _, dir := range resp.Dirs {
			for _, t := range dir.Topics {
				if !listed(t.Topic) {
					unlisted[t.Topic] = true
				}
			}
		}
	}
	return CountHiddenTopics(ctx, brokers[0], unlisted)
}

// probeTopic is a name that a user may describe only by a right for all topics. The topic need not exist.
const probeTopic = "__gregor_any_topic"

// CheckStoppedBrokers fails if a broker is out of service and the user lacks Describe on all topics. Such a broker cannot be asked
// for its logs, so a topic that has all its replicas there could be hidden unnoticed.
func CheckStoppedBrokers(ctx context.Context, cluster kmsg.Requestor) error {
	req := kmsg.NewPtrDescribeClusterRequest()
	req.IncludeFencedBrokers = true
	resp, err := req.RequestWith(ctx, cluster)
	if err == nil {
		err = kerr.ErrorForCode(resp.ErrorCode)
	}
	if err != nil {
		return fmt.Errorf("find out whether topics are hidden: %w", err)
	}

	stopped := slices.IndexFunc(resp.Brokers, func(b kmsg.DescribeClusterResponseBroker) bool { return b.IsFenced })
	if stopped < 0 {
		return nil
	}
	refused, err := CountHiddenTopics(ctx, cluster, map[string]bool{probeTopic: true})
	if err != nil || refused == 0 {
		return err
	}
	return fmt.Errorf("broker %d is out of service, so it is unknown whether topics are hidden from this user, who needs Describe on all topics",
		resp.Brokers[stopped].NodeID)
}
