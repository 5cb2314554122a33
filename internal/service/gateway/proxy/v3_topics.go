// SPDX-License-Identifier: Apache-2.0

package proxy

import (
	"errors"
	"net/http"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/client"
)

func (c *call) topicResource(name string, internal bool, partitions, replicas int) resource {
	path := pathOf("topics", name)
	return resource{path, object{
		"topic_name": name, "is_internal": internal, "partitions_count": partitions, "replication_factor": replicas,
		"partitions": c.related(path + "/partitions"), "configs": c.related(path + "/configs"),
	}}
}

func loadTopics(c *call) (list []resource, err error) {
	topics, err := c.topics(c.ctx, c.path("topic"))
	for _, t := range topics {
		if len(t.Partitions) > 0 && (!t.IsInternal || c.path("topic") != "") {
			list = append(list, c.topicResource(*t.Topic, t.IsInternal, len(t.Partitions), len(t.Partitions[0].Replicas)))
		}
	}
	return list, err
}

func loadPartitions(c *call) (list []resource, err error) {
	partitions, err := c.partitions()
	for _, p := range partitions {
		path := pathOf("topics", c.path("topic"), "partitions", p.Partition)
		fields := object{"topic_name": c.path("topic"), "partition_id": p.Partition, "replicas": c.related(path + "/replicas")}
		if p.Leader >= 0 {
			fields["leader"] = c.related(path + pathOf("replicas", p.Leader))
		}
		list = append(list, resource{path, fields})
	}
	return list, err
}

func loadReplicas(c *call) (list []resource, err error) {
	partitions, err := c.partitions()
	for _, p := range partitions {
		for _, id := range p.Replicas {
			list = append(list, resource{pathOf("topics", c.path("topic"), "partitions", p.Partition, "replicas", id), object{
				"topic_name": c.path("topic"), "partition_id": p.Partition, "broker_id": id,
				"is_leader": id == p.Leader, "is_in_sync": slices.Contains(p.ISR, id), "broker": c.related(pathOf("brokers", id)),
			}})
		}
	}
	return list, err
}

type newTopic struct {
	describedResource
	Name         string `json:"topic_name"`
	Partitions   int32  `json:"partitions_count"`
	Replicas     int16  `json:"replication_factor"`
	ValidateOnly bool   `json:"validate_only"`
	Configs      []configChange
	Assignments  []struct {
		Partition int32   `json:"partition_id"`
		Brokers   []int32 `json:"broker_ids"`
	} `json:"replicas_assignments"`
}

func (n *newTopic) request() *kmsg.CreateTopicsRequest {
	t := kmsg.CreateTopicsRequestTopic{Topic: n.Name, NumPartitions: n.Partitions, ReplicationFactor: n.Replicas}
	for _, config := range n.Configs {
		t.Configs = append(t.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: config.Name, Value: config.text()})
	}
	for _, a := range n.Assignments {
		assignment := kmsg.CreateTopicsRequestTopicReplicaAssignment{Partition: a.Partition, Replicas: a.Brokers}
		t.ReplicaAssignment = append(t.ReplicaAssignment, assignment)
	}
	req := kmsg.NewPtrCreateTopicsRequest()
	req.Topics, req.ValidateOnly = append(req.Topics, t), n.ValidateOnly
	return req
}

var errEmptyResponse = errorf(codeKafka, "The broker's response is empty.")

func createTopic(c *call) (any, error) {
	sent := newTopic{Partitions: -1, Replicas: -1}
	if err := c.read(&sent); err != nil {
		return nil, err
	}
	if sent.Name == "" || len(sent.Name) > 249 {
		return nil, errorf(http.StatusBadRequest, "Expected topic_name, of at most 249 characters.")
	}
	resp, err := sent.request().RequestWith(c.ctx, c.kafka)
	if err != nil {
		return nil, err
	}
	if len(resp.Topics) == 0 {
		return nil, errEmptyResponse
	}
	t := resp.Topics[0]
	if err := client.CodeError(t.ErrorCode, t.ErrorMessage); err != nil {
		return nil, err
	}
	if !sent.ValidateOnly {
		c.status = http.StatusCreated
	}
	return c.render("KafkaTopic", c.topicResource(t.Topic, false, int(t.NumPartitions), int(t.ReplicationFactor))), nil
}

func addPartitions(c *call) (any, error) {
	var sent struct {
		Partitions int32 `json:"partitions_count"`
	}
	if err := c.read(&sent); err != nil {
		return nil, err
	}
	before, err := c.partitions()
	if err != nil {
		return nil, err
	}
	name := c.path("topic")
	results, err := c.admin.UpdatePartitions(c.ctx, int(sent.Partitions), name)
	if result := results[name]; result.Err != nil {
		err = client.WithMessage(result.Err, &result.ErrMessage)
	}
	return c.render("KafkaTopic", c.topicResource(name, false, int(sent.Partitions), len(before[0].Replicas))), err
}

func deleteTopic(c *call) (any, error) {
	forget := c.producer.BeforeDeletion(c.path("topic"))
	deleted, err := c.admin.DeleteTopic(c.ctx, c.path("topic"))
	if errors.Is(err, kerr.PolicyViolation) {
		return nil, client.WithMessage(err, &deleted.ErrMessage)
	}
	if err != nil {
		return nil, err
	}
	forget()
	return nil, nil
}
