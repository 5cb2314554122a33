// SPDX-License-Identifier: Apache-2.0

package streams

import (
	"math"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/broker/coord/group/record"
	"gregor/internal/protocol/apierror"
	"gregor/internal/protocol/internaltopic"
)

// Differs from Kafka, which has no such limits. They bound the work that one group gives to the loop
// that it shares with others.
const (
	maxSubtopologies = 2_000
	maxTopics        = 20_000 // each mention in the topology counts
	maxTasks         = 50_000
	maxClientTags    = 100
	maxDescription   = 1 << 20 // bytes
)

func invalid(format string, args ...any) error {
	return apierror.New(kerr.InvalidRequest, format, args...)
}

func invalidTopology(format string, args ...any) error {
	return apierror.New(kerr.StreamsInvalidTopology, format, args...)
}

func blank(s *string) bool { return s != nil && strings.TrimSpace(*s) == "" }

func validateIDs(group, member string) error {
	switch {
	case blank(&member):
		return invalid("MemberId can't be empty.")
	case blank(&group):
		return invalid("GroupId can't be empty.")
	case max(len(group), len(member)) > math.MaxInt16: // the keys of records cannot contain them
		return invalid("GroupId and MemberId can't be longer than %d bytes.", math.MaxInt16)
	}
	return nil
}

// Validate checks the form of a StreamsGroupHeartbeat. checkName refuses invalid names of topics.
// Source: KafkaApis.handleStreamsGroupHeartbeat, GroupCoordinatorService.streamsGroupHeartbeat.
func Validate(req *kmsg.StreamsGroupHeartbeatRequest, checkName func(string) error) error {
	if req.Topology != nil {
		if err := validateTopics(req.Topology.Subtopologies, checkName); err != nil {
			return err
		}
	}
	if err := validateIDs(req.Group, req.MemberID); err != nil {
		return err
	}
	owned := 0
	for _, l := range slices.Concat(req.ActiveTasks, req.StandbyTasks, req.WarmupTasks) {
		owned += max(len(l.Partitions), 1)
	}
	switch epoch := req.MemberEpoch; {
	case blank(req.InstanceID):
		return invalid("InstanceId can't be empty.")
	case blank(req.RackID):
		return invalid("RackId can't be empty.")
	case max(owned, len(req.TaskOffsets), len(req.TaskEndOffsets)) > maxTasks:
		return invalid("A member can't report more than %d tasks.", maxTasks)
	case len(req.ClientTags) > maxClientTags:
		return invalid("A member can't have more than %d client tags.", maxClientTags)
	case epoch == joinEpoch:
		return validateJoin(req)
	case epoch == staticLeaveEpoch && req.InstanceID == nil:
		return invalid("InstanceId can't be null.")
	case epoch < staticLeaveEpoch:
		return invalid("MemberEpoch is %d, but must be greater than or equal to -2.", epoch)
	case (req.ActiveTasks == nil) != (req.StandbyTasks == nil), (req.ActiveTasks == nil) != (req.WarmupTasks == nil):
		return invalid("If one task-type is non-null, all must be non-null.")
	case req.Topology != nil:
		return invalid("Topology can only be provided when (re-)joining.")
	}
	return nil
}

func validateJoin(req *kmsg.StreamsGroupHeartbeatRequest) error {
	if req.RebalanceTimeoutMillis == -1 {
		return invalid("RebalanceTimeoutMs must be provided in first request.")
	}
	for r, list := range [][]kmsg.TaskIDs{req.ActiveTasks, req.StandbyTasks, req.WarmupTasks} {
		if list == nil || len(list) > 0 {
			return invalid("%sTasks must be empty when (re-)joining.", []string{"Active", "Standby", "Warmup"}[r])
		}
	}
	if req.Topology == nil {
		return invalid("Topology must be non-null when (re-)joining.")
	}
	patterns := false
	for _, s := range req.Topology.Subtopologies {
		patterns = patterns || len(s.SourceTopicRegex) > 0
		for _, c := range s.StateChangelogTopics {
			if c.NumPartitions != 0 {
				return invalidTopology("Changelog topic %s must have an undefined partition count, but it is set to %d.", c.Topic, c.NumPartitions)
			}
		}
	}
	if patterns {
		return invalid("Regular expressions for source topics are not supported yet.")
	}
	if why := topologyOf(req).check(); why != "" {
		return invalidTopology("%.1000s", why)
	}
	return nil
}

// validateTopics checks the size of a topology and the names in it.
func validateTopics(all []record.Subtopology, checkName func(string) error) error {
	if len(all) > maxSubtopologies {
		return invalidTopology("The topology has %d subtopologies; the limit is %d.", len(all), maxSubtopologies)
	}
	var internal, illegal []string
	seen, mentions := map[string]bool{}, 0
	for i := range all {
		s := &all[i]
		topics := slices.Concat(s.SourceTopics, s.RepartitionSinkTopics, names(s.RepartitionSourceTopics), names(s.StateChangelogTopics))
		for _, g := range s.CopartitionGroups {
			mentions += max(len(g.SourceTopics)+len(g.RepartitionSourceTopics), 1)
		}
		mentions += len(topics)
		if mentions > maxTopics {
			return invalidTopology("The topology mentions topics more than %d times.", maxTopics)
		}
		for _, topic := range topics {
			switch {
			case seen[topic]:
			case internaltopic.Is(topic):
				internal = append(internal, topic)
			case checkName(topic) != nil:
				illegal = append(illegal, topic)
			}
			seen[topic] = true
		}
	}
	switch {
	case len(internal) > 0:
		return invalidTopology("Use of Kafka internal topics %s in a Kafka Streams topology is prohibited.", strings.Join(internal, ","))
	case len(illegal) > 0:
		return invalidTopology("Topic names %.4000s are not valid topic names.", strings.Join(illegal, ","))
	}
	return nil
}

// ValidateDescription checks the form of a StreamsGroupTopologyDescriptionUpdate.
func ValidateDescription(req *kmsg.StreamsGroupTopologyDescriptionUpdateRequest) error {
	if err := validateIDs(req.Group, req.MemberID); err != nil {
		return err
	}
	if n := len(req.AppendTo(nil)); n > maxDescription {
		return apierror.New(kerr.StreamsTopologyDescriptionUpdateFailed, "The description has %d bytes; the limit is %d.", n, maxDescription)
	}
	const source, processor, sink = 1, 2, 3
	for _, s := range req.TopologyDescription.Subtopologies {
		for _, n := range s.Nodes {
			if n.NodeType < source || n.NodeType > sink {
				return invalid("A node of the topology has the unknown type %d.", n.NodeType)
			}
		}
	}
	for _, s := range req.TopologyDescription.GlobalStores {
		if s.Source.NodeType != source || s.Processor.NodeType != processor {
			return invalid("A global store must consist of a source and a processor.")
		}
	}
	return nil
}
