// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"gregor/internal/broker/coord/group/record"
	"gregor/internal/broker/coord/share"
)

// shareGroupValue returns the fields of a record of a share group in __consumer_offsets under the
// names that Kafka gives them; nil for a tombstone.
func shareGroupValue(c record.Change) any {
	switch v := c.Value.(type) {
	case *record.ShareMember:
		return ordered{{"rackId", v.RackID}, {"clientId", v.ClientID}, {"clientHost", v.ClientHost}, {"subscribedTopicNames", v.TopicNames}}
	case *record.ShareGroup:
		return ordered{{"epoch", v.Epoch}, {"metadataHash", v.MetadataHash}}
	case *record.ShareTargetEpoch:
		return withUnlessZero(ordered{{"assignmentEpoch", v.Epoch}}, "assignmentTimestamp", v.Timestamp)
	case *record.ShareTarget:
		return ordered{{"topicPartitions", each(v.Partitions, topicPartitionsFields)}}
	case *record.ShareCurrent:
		return ordered{{"memberEpoch", v.Epoch}, {"previousMemberEpoch", v.PreviousEpoch}, {"state", v.State}, {"assignedPartitions", each(v.Assigned, topicPartitionsFields)}}
	case *record.ShareTopics:
		topic := func(t record.ShareTopic) ordered {
			return ordered{{"topicId", uuidText(t.TopicID)}, {"topicName", t.Name}}
		}
		partitions := func(t record.ShareTopic) ordered { return append(topic(t), member{"partitions", t.Partitions}) }
		return ordered{{"initializingTopics", each(v.Initializing, partitions)}, {"initializedTopics", each(v.Initialized, partitions)}, {"deletingTopics", each(v.Deleting, topic)}}
	}
	return nil
}

// shareStateRecord returns the fields of a record of __share_group_state. The value is nil for a tombstone.
func shareStateRecord(rawKey, rawValue []byte) (key, value any, err error) {
	r, err := share.Decode(rawKey, rawValue)
	if err != nil {
		return nil, nil, err
	}
	key = ordered{{"groupId", r.Key.Group}, {"topicId", uuidText(r.Key.Topic)}, {"partition", r.Key.Partition}}
	v := r.Value
	if v == nil {
		return key, nil, nil
	}
	o := ordered{{"snapshotEpoch", v.SnapshotEpoch}}
	if r.Type == share.TypeSnapshot {
		o = append(o, member{"stateEpoch", v.StateEpoch})
	}
	o = append(o, member{"leaderEpoch", v.LeaderEpoch}, member{"startOffset", v.Start})
	if v.Complete != -1 {
		o = append(o, member{"deliveryCompleteCount", v.Complete})
	}
	if r.Type == share.TypeSnapshot {
		o = append(o, member{"createTimestamp", v.Created}, member{"writeTimestamp", v.Written})
	}
	return key, append(o, member{"stateBatches", each(v.Batches, func(b share.Batch) ordered {
		return ordered{{"firstOffset", b.First}, {"lastOffset", b.Last}, {"deliveryState", b.State}, {"deliveryCount", b.Count}}
	})}), nil
}
