// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/base/lazyregexp"
	"gregor/internal/cli/kafka/java"
	"gregor/internal/client"
)

// parseAssignment reads "1:2,2:3": partitions by commas, replicas by colons.
func parseAssignment(s string) ([][]int32, error) {
	var out [][]int32
	for i, part := range java.Split(s, ",") {
		var brokers []int32
		var twice []string
		for _, b := range java.Split(part, ":") {
			id, err := strconv.ParseInt(strings.TrimSpace(b), 10, 32)
			if err != nil {
				return nil, fmt.Errorf("For input string: %q", strings.TrimSpace(b))
			}
			if slices.Contains(brokers, int32(id)) && !slices.Contains(twice, strconv.Itoa(int(id))) {
				twice = append(twice, strconv.Itoa(int(id)))
			}
			brokers = append(brokers, int32(id))
		}
		if len(twice) > 0 {
			return nil, fmt.Errorf("Partition replica lists may not contain duplicate entries: %s", strings.Join(twice, ","))
		}
		out = append(out, brokers)
		if len(brokers) != len(out[0]) {
			return nil, fmt.Errorf("Partition %d has different replication factor: %s", i, java.List(brokers))
		}
	}
	return out, nil
}

var spacedEquals = lazyregexp.New(`\s*=\s*`)

func (t *topicsTool) doCreate(ctx context.Context) error {
	name := t.topic.Value()
	if name == "" {
		return errors.New("The given topic name '' cannot be represented in a request.")
	}

	req := kmsg.NewPtrCreateTopicsRequest()
	rt := kmsg.NewCreateTopicsRequestTopic()
	rt.Topic, rt.NumPartitions, rt.ReplicationFactor = name, -1, -1
	if t.assignment.Given && t.assignment.Value() != "" {
		lists, err := parseAssignment(t.assignment.Value())
		if err != nil {
			return err
		}
		for i, brokers := range lists {
			a := kmsg.NewCreateTopicsRequestTopicReplicaAssignment()
			a.Partition = int32(i)
			a.Replicas = brokers
			rt.ReplicaAssignment = append(rt.ReplicaAssignment, a)
		}
	}

	for _, kv := range t.conf.Values {
		pair := spacedEquals().Split(kv, -1)
		for len(pair) > 0 && pair[len(pair)-1] == "" {
			pair = pair[:len(pair)-1] // as Java's split drops trailing empties
		}
		if len(pair) != 2 {
			return errors.New("requirement failed: Invalid topic config: all configs to be added must be in the format \"key=val\".")
		}
		c := kmsg.NewCreateTopicsRequestTopicConfig()
		c.Name = strings.TrimSpace(pair[0])
		c.Value = kmsg.StringPtr(strings.TrimSpace(pair[1]))
		rt.Configs = append(rt.Configs, c)
	}
	if strings.ContainsAny(name, "._") {
		t.env.println("WARNING: Due to limitations in metric names, topics with a period ('.') or underscore ('_') could collide. To avoid issues it is best to use either, but not both.")
	}

	if t.factor.Given {
		rf := t.factor.Int()
		if rf > math.MaxInt16 || rf < 1 {
			return fmt.Errorf("The replication factor must be between 1 and %d inclusive", math.MaxInt16)
		}
		rt.ReplicationFactor = int16(rf)
	}
	if t.partitions.Given {
		if t.partitions.Int() < 1 {
			return errors.New("The partitions must be greater than 0")
		}
		rt.NumPartitions = int32(t.partitions.Int())
	}

	req.Topics = append(req.Topics, rt)
	req.TimeoutMillis = 30_000
	resp, err := req.RequestWith(ctx, t.cl)
	if err != nil {
		return client.RequestError(err, "createTopics")
	}
	for _, r := range resp.Topics {
		if err := client.CodeError(r.ErrorCode, r.ErrorMessage); err != nil {
			if errors.Is(err, kerr.TopicAlreadyExists) && t.ifNotExists.Given {
				return nil
			}
			return err
		}
	}
	t.env.println("Created topic " + name + ".")
	return nil
}

func (t *topicsTool) doAlter(ctx context.Context) error {
	names, err := t.names(ctx)
	if err == nil {
		err = t.mustExist(names)
	}
	if err != nil || len(names) == 0 {
		return err
	}

	var lists [][]int32
	if t.assignment.Given && t.assignment.Value() != "" {
		if lists, err = parseAssignment(t.assignment.Value()); err != nil {
			return err
		}
	}
	topics, err := t.adm.ListTopicsWithInternal(ctx, names...)
	if err != nil {
		return client.RequestError(err, "describeTopics")
	}

	req := kmsg.NewPtrCreatePartitionsRequest()
	req.TimeoutMillis = 30_000
	for _, name := range names {
		rt := kmsg.NewCreatePartitionsRequestTopic()
		rt.Topic = name
		rt.Count = int32(t.partitions.Int())
		if lists != nil {
			have := len(topics[name].Partitions)
			rt.Assignment = []kmsg.CreatePartitionsRequestTopicAssignment{}
			for _, brokers := range lists[min(have, len(lists)):] {
				a := kmsg.NewCreatePartitionsRequestTopicAssignment()
				a.Replicas = brokers
				rt.Assignment = append(rt.Assignment, a)
			}
		}
		req.Topics = append(req.Topics, rt)
	}

	resp, err := req.RequestWith(ctx, t.cl)
	if err != nil {
		return client.RequestError(err, "createPartitions")
	}
	for _, r := range resp.Topics {
		if err := client.CodeError(r.ErrorCode, r.ErrorMessage); err != nil {
			return err
		}
	}
	return nil
}

func (t *topicsTool) doDelete(ctx context.Context) error {
	names, err := t.names(ctx)
	if err == nil {
		err = t.mustExist(names)
	}
	if err != nil || len(names) == 0 {
		return err
	}
	resps, err := t.adm.DeleteTopics(ctx, names...)
	if err != nil {
		return client.RequestError(err, "deleteTopics")
	}
	for _, r := range resps.Sorted() {
		if r.Err != nil {
			return client.WithMessage(r.Err, &r.ErrMessage)
		}
	}
	return nil
}
