// SPDX-License-Identifier: Apache-2.0

package cluster

import (
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/client"
	"gregor/internal/client/admin"
	"gregor/internal/client/deadletters"
	"gregor/internal/config/dlq"
)

// fullSharePartitions finds share partitions that begin no further records, in the page of metrics from addr.
func fullSharePartitions(page, addr string) []Finding {
	full, _ := metricValue(page, "gregor_share_partitions_full")
	if full == 0 {
		return nil
	}
	return []Finding{{
		Check: "share groups", State: stateWarning,
		Found: fmt.Sprintf("too many records wait in %.0f of the share partitions at %s, so later ones are not delivered", full, addr),
		Do:    "the metric gregor_share_partition_records names them. If records are archiving, repair the dead-letter topic; if they are waiting, use more partitions or shorter delays",
	}}
}

// checkDeadLetterTopics asks a broker for the groups whose dead-letter topics cannot work.
func checkDeadLetterTopics(ctx context.Context, cl *kgo.Client, broker int32) (list []Finding) {
	const check = "dead letters"
	to := cl.Broker(int(broker))
	groups, err := groupsWithSettings(ctx, to)
	if err != nil { // The user may not list them, or the broker is an earlier release of Kafka.
		groups, err = deadletters.ShareGroups(ctx, cl)
	}
	if err != nil {
		return []Finding{unknownFinding(check, "the share groups cannot be listed: "+client.ErrorText(err))}
	}

	var unknown []Finding // It has at most one, because the groups usually share the cause.
	for _, group := range admin.SortedSet(groups) {
		var obstacle string
		topic, err := deadletters.TopicOf(ctx, to, group)
		if topic != "" {
			obstacle, err = deadletters.Obstacle(ctx, cl, broker, group, topic)
		}
		if err != nil && unknown == nil {
			unknown = append(unknown, unknownFinding(check, "the settings for group "+group+" cannot be read: "+client.ErrorText(err)))
		}
		if obstacle != "" {
			list = append(list, Finding{
				Check: check, State: stateWarning,
				Found: fmt.Sprintf("topic %s cannot take the dead letters of group %s: %s", topic, group, obstacle),
				Do:    "correct that, or name another topic with gregor config set group:GROUP " + dlq.GroupTopic + "=TOPIC",
			})
		}
	}
	return append(list, unknown...)
}

// groupsWithSettings includes the groups that no consumer has joined yet.
func groupsWithSettings(ctx context.Context, to kmsg.Requestor) (groups []string, _ error) {
	const kind = int8(kmsg.ConfigResourceTypeGroupConfig)
	resp, err := (&kmsg.ListConfigResourcesRequest{ResourceTypes: []int8{kind}}).RequestWith(ctx, to)
	if err != nil {
		return nil, err
	}
	for _, r := range resp.ConfigResources {
		if r.Type == kind {
			groups = append(groups, r.Name)
		}
	}
	return groups, client.CodeError(resp.ErrorCode, nil)
}
