// SPDX-License-Identifier: Apache-2.0

package dump

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/broker/coord/group/record"
	"gregor/internal/cli/kafka/java"
)

// streamsRecordFields returns the fields of a value of a streams group under the names that Kafka gives
// them, and nil for other values. Tagged fields with their default are left out.
func streamsRecordFields(value record.Value) any {
	switch v := value.(type) {
	case *record.StreamsGroup:
		o := java.Object{{"epoch", v.Epoch}, {"metadataHash", v.MetadataHash}}
		epoch := func(name string, e int32) {
			if e != -1 {
				o = append(o, java.Member{name + "TopologyEpoch", e})
			}
		}
		epoch("validated", v.ValidatedTopologyEpoch)
		if v.AssignmentConfigs == nil {
			o = append(o, java.Member{"lastAssignmentConfigs", nil})
		} else if len(v.AssignmentConfigs) > 0 {
			o = append(o, java.Member{"lastAssignmentConfigs", each(v.AssignmentConfigs, keyValueFields)})
		}
		epoch("storedDescription", v.StoredDescriptionEpoch)
		epoch("failedDescription", v.FailedDescriptionEpoch)
		return o
	case *record.StreamsMember:
		var endpoint any
		if e := v.Endpoint; e != nil {
			endpoint = java.Object{{"host", e.Host}, {"port", e.Port}}
		}
		return java.Object{
			{"instanceId", v.InstanceID}, {"rackId", v.RackID}, {"clientId", v.ClientID}, {"clientHost", v.ClientHost},
			{"rebalanceTimeoutMs", v.RebalanceTimeoutMillis}, {"topologyEpoch", v.TopologyEpoch}, {"processId", v.ProcessID},
			{"userEndpoint", endpoint}, {"clientTags", each(v.ClientTags, keyValueFields)},
		}
	case *record.StreamsTargetEpoch:
		return withUnlessZero(java.Object{{"assignmentEpoch", v.Epoch}}, "assignmentTimestamp", v.Timestamp)
	case *record.StreamsTarget:
		return tasksFields(&v.Tasks, "", false)
	case *record.StreamsCurrent:
		return slices.Concat(java.Object{{"memberEpoch", v.Epoch}, {"previousMemberEpoch", v.PreviousEpoch}, {"state", v.State}},
			tasksFields(&v.Assigned, "", true), tasksFields(&v.PendingRevocation, "PendingRevocation", true))
	case *record.StreamsTopology:
		return java.Object{{"epoch", v.Epoch}, {"subtopologies", each(v.Subtopologies, subtopologyFields)}}
	}
	return nil
}

func keyValueFields(kv record.KeyValue) java.Object {
	return java.Object{{"key", kv.Key}, {"value", kv.Value}}
}

func tasksFields(all *record.TasksByRole, suffix string, epochs bool) (o java.Object) {
	for i, role := range []string{"active", "standby", "warmup"} {
		o = append(o, java.Member{role + "Tasks" + suffix, each(all[i], func(t record.Tasks) java.Object {
			one := java.Object{{"subtopologyId", t.Subtopology}, {"partitions", t.Partitions}}
			if (epochs && t.AssignmentEpochs == nil) || len(t.AssignmentEpochs) > 0 {
				one = append(one, java.Member{"assignmentEpochs", t.AssignmentEpochs})
			}
			return one
		})})
	}
	return o
}

func subtopologyFields(s record.Subtopology) java.Object {
	topic := func(t kmsg.TopicInfo) java.Object {
		configs := each(t.Configs, func(c kmsg.TopicInfoConfig) java.Object { return java.Object{{"key", c.Key}, {"value", c.Value}} })
		return java.Object{
			{"name", t.Topic}, {"partitions", t.NumPartitions}, {"replicationFactor", t.ReplicationFactor}, {"topicConfigs", configs},
		}
	}
	return java.Object{
		{"subtopologyId", s.SubtopologyID}, {"sourceTopics", s.SourceTopics}, {"sourceTopicRegex", s.SourceTopicRegex},
		{"stateChangelogTopics", each(s.StateChangelogTopics, topic)}, {"repartitionSinkTopics", s.RepartitionSinkTopics},
		{"repartitionSourceTopics", each(s.RepartitionSourceTopics, topic)},
		{"copartitionGroups", each(s.CopartitionGroups, func(g record.CopartitionGroup) java.Object {
			return java.Object{
				{"sourceTopics", g.SourceTopics}, {"sourceTopicRegex", g.SourceTopicRegex},
				{"repartitionSourceTopics", g.RepartitionSourceTopics},
			}
		})},
	}
}
