// SPDX-License-Identifier: Apache-2.0

package authorizer

import (
	"math/rand/v2"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/broker/meta/plan"
	"gregor/internal/protocol/internaltopic"
	"gregor/internal/security/acl"
)

var topicRefused = kerr.TopicAuthorizationFailed.Code

func (c check) listOffsets(q *kmsg.ListOffsetsRequest) (kmsg.Response, func(kmsg.Response)) {
	refused := take(&q.Topics, func(t *kmsg.ListOffsetsRequestTopic) bool { return !c.May(acl.Topic, acl.Describe, t.Topic) })
	return nil, func(resp kmsg.Response) {
		r := resp.(*kmsg.ListOffsetsResponse)
		for _, t := range refused {
			rt := kmsg.ListOffsetsResponseTopic{Topic: t.Topic}
			for _, p := range t.Partitions {
				rp := kmsg.NewListOffsetsResponseTopicPartition()
				rp.Partition, rp.ErrorCode, rp.Timestamp, rp.Offset = p.Partition, topicRefused, -1, -1
				rt.Partitions = append(rt.Partitions, rp)
			}
			r.Topics = append(r.Topics, rt)
		}
	}
}

func (c check) epochEnds(q *kmsg.OffsetForLeaderEpochRequest) (kmsg.Response, func(kmsg.Response)) {
	if c.quietly().cluster(acl.ClusterAction) {
		return nil, nil
	}
	refused := take(&q.Topics, func(t *kmsg.OffsetForLeaderEpochRequestTopic) bool { return !c.May(acl.Topic, acl.Describe, t.Topic) })
	return nil, func(resp kmsg.Response) {
		r := resp.(*kmsg.OffsetForLeaderEpochResponse)
		for _, t := range refused {
			rt := kmsg.OffsetForLeaderEpochResponseTopic{Topic: t.Topic}
			for _, p := range t.Partitions {
				rp := kmsg.NewOffsetForLeaderEpochResponseTopicPartition()
				rp.Partition, rp.ErrorCode, rp.LeaderEpoch, rp.EndOffset = p.Partition, topicRefused, -1, -1
				rt.Partitions = append(rt.Partitions, rp)
			}
			r.Topics = append(r.Topics, rt)
		}
	}
}

func (c check) deleteRecords(q *kmsg.DeleteRecordsRequest) (kmsg.Response, func(kmsg.Response)) {
	refused := take(&q.Topics, func(t *kmsg.DeleteRecordsRequestTopic) bool { return !c.May(acl.Topic, acl.Delete, t.Topic) })
	return nil, func(resp kmsg.Response) {
		r := resp.(*kmsg.DeleteRecordsResponse)
		for _, t := range refused {
			rt := kmsg.DeleteRecordsResponseTopic{Topic: t.Topic}
			for _, p := range t.Partitions {
				rt.Partitions = append(rt.Partitions, kmsg.DeleteRecordsResponseTopicPartition{
					Partition:    p.Partition,
					LowWatermark: -1,
					ErrorCode:    topicRefused,
				})
			}
			r.Topics = append(r.Topics, rt)
		}
	}
}

func (c check) describeProducers(q *kmsg.DescribeProducersRequest) (kmsg.Response, func(kmsg.Response)) {
	// An invalid name has an error of its own, which comes first.
	refused := take(&q.Topics, func(t *kmsg.DescribeProducersRequestTopic) bool {
		return plan.CheckName(t.Topic) == nil && !c.May(acl.Topic, acl.Read, t.Topic)
	})
	return nil, func(resp kmsg.Response) {
		r := resp.(*kmsg.DescribeProducersResponse)
		for _, t := range refused {
			rt := kmsg.DescribeProducersResponseTopic{Topic: t.Topic}
			for _, p := range t.Partitions {
				rp := kmsg.NewDescribeProducersResponseTopicPartition()
				rp.Partition, rp.ErrorCode, rp.ErrorMessage = p, topicRefused, &kerr.TopicAuthorizationFailed.Description
				rt.Partitions = append(rt.Partitions, rp)
			}
			r.Topics = append(r.Topics, rt)
		}
	}
}

func (c check) createTopics(q *kmsg.CreateTopicsRequest) (kmsg.Response, func(kmsg.Response)) {
	var refused []kmsg.CreateTopicsRequestTopic
	if !c.cluster(acl.Create) {
		times := map[string]int{}
		for _, t := range q.Topics {
			times[t.Topic]++
		}
		// Repeated names are refused by the controller, with another error.
		refused = take(&q.Topics, func(t *kmsg.CreateTopicsRequestTopic) bool {
			return times[t.Topic] == 1 && t.Topic != internaltopic.Metadata && !c.May(acl.Topic, acl.Create, t.Topic)
		})
	}
	return nil, func(resp kmsg.Response) {
		r := resp.(*kmsg.CreateTopicsResponse)
		for i := range r.Topics {
			if t := &r.Topics[i]; t.ErrorCode == 0 && !c.May(acl.Topic, acl.DescribeConfigs, t.Topic) {
				t.ConfigErrorCode, t.NumPartitions, t.ReplicationFactor, t.Configs = topicRefused, -1, -1, nil
			}
		}
		for _, t := range refused {
			rt := kmsg.NewCreateTopicsResponseTopic()
			rt.Topic = t.Topic
			rt.ErrorCode = topicRefused
			rt.ErrorMessage = kmsg.StringPtr("Authorization failed.")
			rt.Configs = []kmsg.CreateTopicsResponseTopicConfig{}
			r.Topics = append(r.Topics, rt)
		}
	}
}

// deleteTopics refuses topics by name and by id. Who may not describe a topic does not learn the name
// that belongs to an id, nor whether a name exists.
func (c check) deleteTopics(q *kmsg.DeleteTopicsRequest) (kmsg.Response, func(kmsg.Response)) {
	if c.cluster(acl.Delete) {
		return nil, nil
	}

	times, ids := map[string]int{}, map[[16]byte]int{}
	for _, name := range q.TopicNames {
		times[name]++
	}
	for _, t := range q.Topics {
		if t.Topic != nil {
			times[*t.Topic]++
		} else {
			ids[t.TopicID]++
		}
	}

	var out []kmsg.DeleteTopicsResponseTopic
	refuse := func(name *string, id [16]byte) bool {
		r := kmsg.NewDeleteTopicsResponseTopic()
		r.Topic, r.TopicID, r.ErrorCode, r.ErrorMessage = name, id, topicRefused, &kerr.TopicAuthorizationFailed.Description
		out = append(out, r)
		return true
	}

	// Repeated names and ids, and topics that do not exist, are refused by the controller.
	byName := func(name *string) bool {
		known := c.May(acl.Topic, acl.Describe, *name)
		if times[*name] > 1 || (known && (c.img.Topic(*name) == nil || c.May(acl.Topic, acl.Delete, *name))) {
			return false
		}
		return refuse(name, [16]byte{})
	}
	take(&q.TopicNames, byName)

	take(&q.Topics, func(t *kmsg.DeleteTopicsRequestTopic) bool {
		switch {
		case t.Topic != nil && t.TopicID != [16]byte{}:
			return false
		case t.Topic != nil:
			return byName(t.Topic)
		}

		name := c.nameOf(t.TopicID)
		switch {
		case name == "" || ids[t.TopicID] > 1 || c.May(acl.Topic, acl.Delete, name):
			return false
		case c.May(acl.Topic, acl.Describe, name):
			return refuse(&name, t.TopicID)
		}
		return refuse(nil, t.TopicID)
	})

	return nil, func(resp kmsg.Response) {
		r := resp.(*kmsg.DeleteTopicsResponse)
		r.Topics = append(r.Topics, out...)
		// As in Kafka, places tell nothing about which topics exist.
		rand.Shuffle(len(r.Topics), func(i, j int) { r.Topics[i], r.Topics[j] = r.Topics[j], r.Topics[i] })
	}
}

func (c check) createPartitions(q *kmsg.CreatePartitionsRequest) (kmsg.Response, func(kmsg.Response)) {
	times := map[string]int{}
	for _, t := range q.Topics {
		times[t.Topic]++
	}
	refused := take(&q.Topics, func(t *kmsg.CreatePartitionsRequestTopic) bool {
		return times[t.Topic] == 1 && !c.May(acl.Topic, acl.Alter, t.Topic)
	})
	return nil, func(resp kmsg.Response) {
		r := resp.(*kmsg.CreatePartitionsResponse)
		for _, t := range refused {
			r.Topics = append(r.Topics, kmsg.CreatePartitionsResponseTopic{Topic: t.Topic, ErrorCode: topicRefused})
		}
	}
}
