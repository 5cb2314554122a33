// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/broker/coord/group/record"
)

// streamsRecordFields returns the fields of a value of a streams group under the names that Kafka gives
// them, and nil for other values. Tagged fields with their default are left out.
func streamsRecordFields(value record.Value) any {
	switch v := value.(type) {
	case *record.StreamsGroup:
		o := ordered{{"epoch", v.Epoch}, {"metadataHash", v.MetadataHash}}
		epoch := func(name string, e int32) {
			if e != -1 {
				o = append(o, member{name + "TopologyEpoch", e})
			}
		}
		epoch("validated", v.ValidatedTopologyEpoch)
		if v.AssignmentConfigs == nil {
			o = append(o, member{"lastAssignmentConfigs", nil})
		} else if len(v.AssignmentConfigs) > 0 {
			o = append(o, member{"lastAssignmentConfigs", each(v.AssignmentConfigs, keyValueFields)})
		}
		epoch("storedDescription", v.StoredDescriptionEpoch)
		epoch("failedDescription", v.FailedDescriptionEpoch)
		return o
	case *record.StreamsMember:
		var endpoint any
		if e := v.Endpoint; e != nil {
			endpoint = ordered{{"host", e.Host}, {"port", e.Port}}
		}
		return ordered{
			{"instanceId", v.InstanceID}, {"rackId", v.RackID}, {"clientId", v.ClientID}, {"clientHost", v.ClientHost},
			{"rebalanceTimeoutMs", v.RebalanceTimeoutMillis}, {"topologyEpoch", v.TopologyEpoch}, {"processId", v.ProcessID},
			{"userEndpoint", endpoint}, {"clientTags", each(v.ClientTags, keyValueFields)},
		}
	case *record.StreamsTargetEpoch:
		return withUnlessZero(ordered{{"assignmentEpoch", v.Epoch}}, "assignmentTimestamp", v.Timestamp)
	case *record.StreamsTarget:
		return tasksFields(&v.Tasks, "", false)
	case *record.StreamsCurrent:
		return slices.Concat(ordered{{"memberEpoch", v.Epoch}, {"previousMemberEpoch", v.PreviousEpoch}, {"state", v.State}},
			tasksFields(&v.Assigned, "", true), tasksFields(&v.PendingRevocation, "PendingRevocation", true))
	case *record.StreamsTopology:
		return ordered{{"epoch", v.Epoch}, {"subtopologies", each(v.Subtopologies, subtopologyFields)}}
	}
	return nil
}

func keyValueFields(kv record.KeyValue) ordered { return ordered{{"key", kv.Key}, {"value", kv.Value}} }

func tasksFields(all *record.TasksByRole, suffix string, epochs bool) (o ordered) {
	for i, role := range []string{"active", "standby", "warmup"} {
		o = append(o, member{role + "Tasks" + suffix, each(all[i], func(t record.Tasks) ordered {
			one := ordered{{"subtopologyId", t.Subtopology}, {"partitions", t.Partitions}}
			if epochs && t.AssignmentEpochs == nil || len(t.AssignmentEpochs) > 0 {
				one = append(one, member{"assignmentEpochs", t.AssignmentEpochs})
			}
			return one
		})})
	}
	return o
}

func subtopologyFields(s record.Subtopology) ordered {
	topic := func(t kmsg.TopicInfo) ordered {
		configs := each(t.Configs, func(c kmsg.TopicInfoConfig) ordered { return ordered{{"key", c.Key}, {"value", c.Value}} })
		return ordered{{"name", t.Topic}, {"partitions", t.NumPartitions}, {"replicationFactor", t.ReplicationFactor}, {"topicConfigs", configs}}
	}
	return ordered{
		{"subtopologyId", s.SubtopologyID}, {"sourceTopics", s.SourceTopics}, {"sourceTopicRegex", s.SourceTopicRegex},
		{"stateChangelogTopics", each(s.StateChangelogTopics, topic)}, {"repartitionSinkTopics", s.RepartitionSinkTopics},
		{"repartitionSourceTopics", each(s.RepartitionSourceTopics, topic)},
		{"copartitionGroups", each(s.CopartitionGroups, func(g record.CopartitionGroup) ordered {
			return ordered{{"sourceTopics", g.SourceTopics}, {"sourceTopicRegex", g.SourceTopicRegex}, {"repartitionSourceTopics", g.RepartitionSourceTopics}}
		})},
	}
}
