// SPDX-License-Identifier: Apache-2.0

package dump

import (
	"gregor/internal/broker/coord/group/record"
	"gregor/internal/broker/coord/share"
	"gregor/internal/cli/kafka/java"
)

// shareGroupValue returns the fields of a record of a share group in __consumer_offsets under the
// names that Kafka gives them; nil for a tombstone.
func shareGroupValue(c record.Change) any {
	switch v := c.Value.(type) {
	case *record.ShareMember:
		return java.Object{
			{"rackId", v.RackID}, {"clientId", v.ClientID}, {"clientHost", v.ClientHost}, {"subscribedTopicNames", v.TopicNames},
		}
	case *record.ShareGroup:
		return java.Object{{"epoch", v.Epoch}, {"metadataHash", v.MetadataHash}}
	case *record.ShareTargetEpoch:
		return withUnlessZero(java.Object{{"assignmentEpoch", v.Epoch}}, "assignmentTimestamp", v.Timestamp)
	case *record.ShareTarget:
		return java.Object{{"topicPartitions", each(v.Partitions, topicPartitionsFields)}}
	case *record.ShareCurrent:
		return java.Object{
			{"memberEpoch", v.Epoch}, {"previousMemberEpoch", v.PreviousEpoch},
			{"state", v.State}, {"assignedPartitions", each(v.Assigned, topicPartitionsFields)},
		}
	case *record.ShareTopics:
		topic := func(t record.ShareTopic) java.Object {
			return java.Object{{"topicId", java.UUIDText(t.TopicID)}, {"topicName", t.Name}}
		}
		partitions := func(t record.ShareTopic) java.Object {
			return append(topic(t), java.Member{"partitions", t.Partitions})
		}
		return java.Object{
			{"initializingTopics", each(v.Initializing, partitions)},
			{"initializedTopics", each(v.Initialized, partitions)}, {"deletingTopics", each(v.Deleting, topic)},
		}
	}
	return nil
}

// shareStateRecord returns the fields of a record of __share_group_state. The value is nil for a tombstone.
func shareStateRecord(rawKey, rawValue []byte) (key, value any, err error) {
	r, err := share.Decode(rawKey, rawValue)
	if err != nil {
		return nil, nil, err
	}
	key = java.Object{{"groupId", r.Key.Group}, {"topicId", java.UUIDText(r.Key.Topic)}, {"partition", r.Key.Partition}}
	v := r.Value
	if v == nil {
		return key, nil, nil
	}
	o := java.Object{{"snapshotEpoch", v.SnapshotEpoch}}
	if r.Type == share.TypeSnapshot {
		o = append(o, java.Member{"stateEpoch", v.StateEpoch})
	}
	o = append(o, java.Member{"leaderEpoch", v.LeaderEpoch}, java.Member{"startOffset", v.Start})
	if v.Complete != -1 {
		o = append(o, java.Member{"deliveryCompleteCount", v.Complete})
	}
	if r.Type == share.TypeSnapshot {
		o = append(o, java.Member{"createTimestamp", v.Created}, java.Member{"writeTimestamp", v.Written})
	}
	return key, append(o, java.Member{"stateBatches", each(v.Batches, func(b share.Batch) java.Object {
		return java.Object{{"firstOffset", b.First}, {"lastOffset", b.Last}, {"deliveryState", b.State}, {"deliveryCount", b.Count}}
	})}), nil
}
