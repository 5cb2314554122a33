// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"context"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/base/javahash"
	"gregor/internal/cli/kafka/java"
	"gregor/internal/client"
	"gregor/internal/client/usage"
)

func (t *groupsTool) doDelete(ctx context.Context) error {
	ids, err := t.wanted(ctx)
	if err != nil {
		return err
	}
	t.deleteGroups(ctx, ids, map[string]string{})
	return nil
}

// deleteGroups deletes the groups for which failed has no reason yet, and prints the results.
func (t *groupsTool) deleteGroups(ctx context.Context, ids []string, failed map[string]string) {
	var ok, deleted []string
	capacity := 16
	if len(failed) > 0 {
		capacity = len(failed) // Java copies the map into one that just fits
	}
	ids = java.StringSet(ids)
	for _, id := range ids {
		if failed[id] != "" {
			continue
		}
		r, err := t.adm.DeleteGroup(ctx, id)
		if err == nil {
			err = r.Err
		}
		if err != nil {
			failed[id] = java.ExceptionText(client.RequestError(err, "deleteConsumerGroups"))
		} else {
			ok = append(ok, "'"+id+"'")
			deleted = append(deleted, id)
		}
	}
	t.warn(usage.HarmOfDeletingGroups(ctx, t.cl.Request, deleted...))
	if len(failed) == 0 {
		t.env.println("Deletion of requested " + t.noun + " groups (" + strings.Join(ok, ", ") + ") was successful.")
		return
	}
	t.problem("Deletion of some " + t.noun + " groups failed:")
	remaining := slices.DeleteFunc(slices.Clone(ids), func(id string) bool { return failed[id] == "" })
	for _, id := range javahash.Order(remaining, capacity, javahash.String) {
		t.env.println("* Group '" + id + "' could not be deleted due to: " + failed[id])
	}
	if len(ok) > 0 {
		t.env.println("\nThese " + t.noun + " groups were deleted successfully: " + strings.Join(ok, ", "))
	}
}

// Differs from Kafka, whose retention waits for no group, and whose tools therefore do not warn.
func (t *groupsTool) warn(warnings []string) {
	for _, warning := range warnings {
		t.env.warnf("WARNING: %s", warning)
	}
}

func (t *groupsTool) doDeleteOffsets(ctx context.Context) error {
	group := t.group.Value()
	result := map[client.TopicPartition]string{}
	list, err := t.topicScope(ctx, func(topic string, err error) error {
		result[client.TopicPartition{Topic: topic, Partition: -1}] = "Error: " + java.ExceptionText(err)
		return nil
	})
	if err != nil {
		return err
	}

	req := kmsg.NewPtrOffsetDeleteRequest()
	req.Group = group
	for _, tp := range list {
		result[tp] = "Successful"
		i := slices.IndexFunc(req.Topics, func(x kmsg.OffsetDeleteRequestTopic) bool { return x.Topic == tp.Topic })
		if i < 0 {
			rt := kmsg.NewOffsetDeleteRequestTopic()
			rt.Topic = tp.Topic
			req.Topics = append(req.Topics, rt)
			i = len(req.Topics) - 1
		}
		p := kmsg.NewOffsetDeleteRequestTopicPartition()
		p.Partition = tp.Partition
		req.Topics[i].Partitions = append(req.Topics[i].Partitions, p)
	}
	resp, err := req.RequestWith(ctx, t.cl)
	if err != nil {
		return java.Exception(client.RequestError(err, "offsetDelete"))
	}

	top := client.CodeError(resp.ErrorCode, nil)
	if top != nil {
		for tp := range result {
			if tp.Partition >= 0 {
				result[tp] = "Error: " + java.ExceptionText(top)
			}
		}
	}
	partly := false
	for _, rt := range resp.Topics {
		for _, p := range rt.Partitions {
			if err := client.CodeError(p.ErrorCode, nil); err != nil {
				partly = true
				result[client.TopicPartition{Topic: rt.Topic, Partition: p.Partition}] = "Error: " + java.ExceptionText(err)
			}
		}
	}

	switch {
	case top != nil:
		t.problem(top.Error())
	case partly:
		t.problem("Encountered some partition-level error, see the follow-up details.")
	default:
		t.env.println("Request succeeded for deleting offsets from group " + group + ".")
		t.warn(usage.HarmOfDeletingOffsets(ctx, t.cl.Request, group, client.TopicsOf(list)))
	}

	width := 15
	keys := slices.Collect(maps.Keys(result))
	for _, tp := range keys {
		width = max(width, len(tp.Topic))
	}
	slices.SortFunc(keys, func(a, b client.TopicPartition) int {
		return strings.Compare(a.Topic+strconv.Itoa(int(a.Partition)), b.Topic+strconv.Itoa(int(b.Partition)))
	})

	t.env.printf("\n%-*s %-10s %-15s", width, "TOPIC", "PARTITION", "STATUS")
	for _, tp := range keys {
		p := noValue
		if tp.Partition >= 0 {
			p = strconv.Itoa(int(tp.Partition))
		}
		t.env.printf("\n%-*s %-10s %-15s", width, tp.Topic, p, result[tp])
	}
	t.env.printf("\n")
	return nil
}
