// SPDX-License-Identifier: Apache-2.0

package dump

import (
	"encoding/base64"

	"gregor/internal/broker/coord/group/record"
	"gregor/internal/cli/kafka/java"
)

// consumerGroupRecord returns the fields of a record of a consumer group or share group under the names
// that Kafka gives them. The value is nil for a tombstone.
func consumerGroupRecord(rawKey, rawValue []byte) (key, value any, err error) {
	c, err := record.Decode(rawKey, rawValue)
	if err != nil {
		return nil, nil, err
	}

	k := java.Object{{"groupId", c.Group}}
	switch c.Type {
	case record.TypeMember, record.TypeTargetOfMember, record.TypeCurrent,
		record.TypeStreamsMember, record.TypeStreamsTarget, record.TypeStreamsCurrent,
		record.TypeShareMember, record.TypeShareTarget, record.TypeShareCurrent:
		k = append(k, java.Member{"memberId", c.Name})
	case record.TypeExpression:
		k = append(k, java.Member{"regularExpression", c.Name})
	}

	value = streamsRecordFields(c.Value)
	if value != nil {
		return k, value, nil
	}
	switch v := c.Value.(type) {
	case *record.Group:
		value = withUnlessZero(java.Object{{"epoch", v.Epoch}}, "metadataHash", v.MetadataHash)
	case *record.Topics:
		value = java.Object{{"topics", each(v.Topics, topicMetadataFields)}}
	case *record.Member:
		value = groupMemberFields(v)
	case *record.TargetEpoch:
		value = withUnlessZero(java.Object{{"assignmentEpoch", v.Epoch}}, "assignmentTimestamp", v.Timestamp)
	case *record.Target:
		value = java.Object{{"topicPartitions", each(v.Partitions, topicPartitionsFields)}}
	case *record.Current:
		value = java.Object{
			{"memberEpoch", v.Epoch},
			{"previousMemberEpoch", v.PreviousEpoch},
			{"state", v.State},
			{"assignedPartitions", each(v.Assigned, assignedPartitionsFields)},
			{"partitionsPendingRevocation", each(v.PendingRevocation, assignedPartitionsFields)},
		}
	case *record.Expression:
		value = java.Object{{"topics", v.Topics}, {"version", v.Version}, {"timestamp", v.Timestamp}}
	default:
		value = shareGroupValue(c)
	}
	return k, value, nil
}

// withUnlessZero adds a tagged field, which Kafka leaves out when it is zero.
func withUnlessZero(o java.Object, name string, v int64) java.Object {
	if v != 0 {
		o = append(o, java.Member{name, v})
	}
	return o
}

func each[T any](list []T, fields func(T) java.Object) []any {
	all := make([]any, 0, len(list))
	for _, v := range list {
		all = append(all, fields(v))
	}
	return all
}

func topicMetadataFields(t record.TopicMetadata) java.Object {
	return java.Object{
		{"topicId", java.UUIDText(t.TopicID)},
		{"topicName", t.Name},
		{"numPartitions", t.Partitions},
		{"partitionMetadata", each(t.Racks, func(p record.PartitionRacks) java.Object {
			return java.Object{{"partition", p.Partition}, {"racks", p.Racks}}
		})},
	}
}

func groupMemberFields(m *record.Member) java.Object {
	o := java.Object{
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
	return append(o, java.Member{"classicMemberMetadata", java.Object{
		{"sessionTimeoutMs", m.Classic.SessionTimeoutMillis},
		{"supportedProtocols", each(m.Classic.Protocols, func(p record.ClassicProtocol) java.Object {
			return java.Object{{"name", p.Name}, {"metadata", base64.StdEncoding.EncodeToString(p.Metadata)}}
		})},
	}})
}

func topicPartitionsFields(p record.Partitions) java.Object {
	return java.Object{{"topicId", java.UUIDText(p.TopicID)}, {"partitions", p.Partitions}}
}

func assignedPartitionsFields(p record.Partitions) java.Object {
	o := topicPartitionsFields(p)
	if p.AssignmentEpochs == nil || len(p.AssignmentEpochs) > 0 { // null is not the default
		o = append(o, java.Member{"assignmentEpochs", p.AssignmentEpochs})
	}
	return o
}
