// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"encoding/base64"

	"gregor/internal/broker/coord/group/record"
)

// consumerGroupRecord returns the fields of a record of a consumer group or share group under the names
// that Kafka gives them. The value is nil for a tombstone.
func consumerGroupRecord(rawKey, rawValue []byte) (key, value any, err error) {
	c, err := record.Decode(rawKey, rawValue)
	if err != nil {
		return nil, nil, err
	}
	k := ordered{{"groupId", c.Group}}
	switch c.Type {
	case record.TypeMember, record.TypeTargetOfMember, record.TypeCurrent, record.TypeStreamsMember, record.TypeStreamsTarget, record.TypeStreamsCurrent,
		record.TypeShareMember, record.TypeShareTarget, record.TypeShareCurrent:
		k = append(k, member{"memberId", c.Name})
	case record.TypeExpression:
		k = append(k, member{"regularExpression", c.Name})
	}
	value = streamsRecordFields(c.Value)
	if value != nil {
		return k, value, nil
	}
	switch v := c.Value.(type) {
	case *record.Group:
		value = withUnlessZero(ordered{{"epoch", v.Epoch}}, "metadataHash", v.MetadataHash)
	case *record.Topics:
		value = ordered{{"topics", each(v.Topics, topicMetadataFields)}}
	case *record.Member:
		value = groupMemberFields(v)
	case *record.TargetEpoch:
		value = withUnlessZero(ordered{{"assignmentEpoch", v.Epoch}}, "assignmentTimestamp", v.Timestamp)
	case *record.Target:
		value = ordered{{"topicPartitions", each(v.Partitions, topicPartitionsFields)}}
	case *record.Current:
		value = ordered{
			{"memberEpoch", v.Epoch},
			{"previousMemberEpoch", v.PreviousEpoch},
			{"state", v.State},
			{"assignedPartitions", each(v.Assigned, assignedPartitionsFields)},
			{"partitionsPendingRevocation", each(v.PendingRevocation, assignedPartitionsFields)},
		}
	case *record.Expression:
		value = ordered{{"topics", v.Topics}, {"version", v.Version}, {"timestamp", v.Timestamp}}
	default:
		value = shareGroupValue(c)
	}
	return k, value, nil
}

// withUnlessZero adds a tagged field, which Kafka leaves out when it is zero.
func withUnlessZero(o ordered, name string, v int64) ordered {
	if v != 0 {
		o = append(o, member{name, v})
	}
	return o
}

func each[T any](list []T, fields func(T) ordered) []any {
	all := make([]any, 0, len(list))
	for _, v := range list {
		all = append(all, fields(v))
	}
	return all
}

func topicMetadataFields(t record.TopicMetadata) ordered {
	return ordered{
		{"topicId", uuidText(t.TopicID)},
		{"topicName", t.Name},
		{"numPartitions", t.Partitions},
		{"partitionMetadata", each(t.Racks, func(p record.PartitionRacks) ordered {
			return ordered{{"partition", p.Partition}, {"racks", p.Racks}}
		})},
	}
}

func groupMemberFields(m *record.Member) ordered {
	o := ordered{
		{"instanceId", m.InstanceID},
		{"rackId", m.RackID},
		{"clientId", m.ClientID},
		{"clientHost", m.ClientHost},
		{"subscribedTopicNames", m.TopicNames},
		{"subscribedTopicRegex", m.TopicRegex},
		{"rebalanceTimeoutMs", m.RebalanceTimeoutMillis},
		{"serverAssignor", m.ServerAssignor},
	}
	if m.Classic == nil {
		return o
	}
	return append(o, member{"classicMemberMetadata", ordered{
		{"sessionTimeoutMs", m.Classic.SessionTimeoutMillis},
		{"supportedProtocols", each(m.Classic.Protocols, func(p record.ClassicProtocol) ordered {
			return ordered{{"name", p.Name}, {"metadata", base64.StdEncoding.EncodeToString(p.Metadata)}}
		})},
	}})
}

func topicPartitionsFields(p record.Partitions) ordered {
	return ordered{{"topicId", uuidText(p.TopicID)}, {"partitions", p.Partitions}}
}

func assignedPartitionsFields(p record.Partitions) ordered {
	o := topicPartitionsFields(p)
	if p.AssignmentEpochs == nil || len(p.AssignmentEpochs) > 0 { // null is not the default
		o = append(o, member{"assignmentEpochs", p.AssignmentEpochs})
	}
	return o
}
