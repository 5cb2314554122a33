// SPDX-License-Identifier: Apache-2.0

package proxy

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func listBrokersV2(c *call) (any, error) {
	m, err := c.brokers(c.ctx)
	if err != nil {
		return nil, err
	}
	ids := []int32{}
	for _, b := range m.Brokers {
		ids = append(ids, b.NodeID)
	}
	slices.Sort(ids)
	return object{"brokers": ids}, nil
}

func listTopicsV2(c *call) (any, error) {
	topics, err := c.topics(c.ctx, "")
	names := []string{}
	for _, t := range topics {
		if !t.IsInternal {
			names = append(names, *t.Topic)
		}
	}
	return names, err
}

func getTopicV2(c *call) (any, error) {
	partitions, err := getPartitionsV2(c)
	if err != nil {
		return nil, err
	}
	described, err := c.describeConfigs(configOwner{kind: kmsg.ConfigResourceTypeTopic, name: c.path("topic")})
	configs := object{}
	for _, config := range described {
		configs[config.Name] = config.Value
	}
	return object{"name": c.path("topic"), "configs": configs, "partitions": partitions}, err
}

func getPartitionsV2(c *call) (any, error) {
	partitions, err := c.partitions()
	if err != nil {
		return nil, err
	}
	list := []object{}
	for _, p := range partitions {
		replicas := []object{}
		for _, id := range p.Replicas {
			replicas = append(replicas, object{"broker": id, "leader": id == p.Leader, "in_sync": slices.Contains(p.ISR, id)})
		}
		list = append(list, object{"partition": p.Partition, "leader": p.Leader, "replicas": replicas})
	}
	if c.path("partition") != "" {
		return list[0], nil
	}
	return list, nil
}

func getOffsetsV2(c *call) (any, error) {
	described, err := c.partitions()
	if err != nil {
		return nil, err
	}
	p := partition{c.path("topic"), described[0].Partition}
	starts, err := listOffsets(c.ctx, c.kafka, []partition{p}, earliest, false)
	if err != nil {
		return nil, err
	}
	ends, err := listOffsets(c.ctx, c.kafka, []partition{p}, latest, false)
	if err != nil {
		return nil, err
	}
	return object{"beginning_offset": starts[p], "end_offset": ends[p]}, nil
}
