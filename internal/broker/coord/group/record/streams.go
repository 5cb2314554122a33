// SPDX-License-Identifier: Apache-2.0

package record

import (
	"github.com/twmb/franz-go/pkg/kmsg"
)

// The types of the records of streams groups (KIP-1071). Tagged fields of later releases are skipped.
const (
	TypeStreamsGroup       Type = 17 // *StreamsGroup
	TypeStreamsMember      Type = 19 // *StreamsMember
	TypeStreamsTargetEpoch Type = 20 // *StreamsTargetEpoch
	TypeStreamsTarget      Type = 21 // *StreamsTarget
	TypeStreamsCurrent     Type = 22 // *StreamsCurrent
	TypeStreamsTopology    Type = 23 // *StreamsTopology
)

// StreamsTypes are all of these types.
var StreamsTypes = []Type{
	TypeStreamsGroup, TypeStreamsMember, TypeStreamsTargetEpoch, TypeStreamsTarget, TypeStreamsCurrent, TypeStreamsTopology,
}

// StreamsGroup is the state of the group itself.
type StreamsGroup struct {
	Epoch        int32
	MetadataHash int64
	// ValidatedTopologyEpoch is that of the topology if its topics are as it needs them, otherwise -1.
	ValidatedTopologyEpoch int32
	AssignmentConfigs      []KeyValue // nil: not known
	// The topology epochs whose description Kafka's plugin has stored or refused; -1: none.
	StoredDescriptionEpoch, FailedDescriptionEpoch int32
}

// KeyValue is a config or a client tag.
type KeyValue struct{ Key, Value string }

// StreamsMember is what a member told about itself.
type StreamsMember struct {
	InstanceID             *string
	RackID                 *string
	ClientID               string
	ClientHost             string
	RebalanceTimeoutMillis int32
	TopologyEpoch          int32
	ProcessID              string
	Endpoint               *Endpoint
	ClientTags             []KeyValue
}

// Endpoint is where an application serves interactive queries.
type Endpoint struct {
	Host string
	Port uint16
}

// StreamsTargetEpoch has the same fields as that of a consumer group.
type StreamsTargetEpoch struct{ TargetEpoch }

// StreamsTarget is what a member is to have.
type StreamsTarget struct{ Tasks TasksByRole }

// StreamsCurrent is what a member has.
type StreamsCurrent struct {
	Epoch             int32
	PreviousEpoch     int32
	State             int8
	Assigned          TasksByRole
	PendingRevocation TasksByRole
}

// TasksByRole are active, standby and warm-up tasks, in this order.
type TasksByRole [3][]Tasks

// Tasks are tasks of one subtopology.
type Tasks struct {
	Subtopology string
	Partitions  []int32
	// AssignmentEpochs are the epochs at which the member was assigned each task. Only the active
	// tasks of StreamsCurrent have them.
	AssignmentEpochs []int32
}

// StreamsTopology is the topology of the application. Its parts have the fields of the request.
type StreamsTopology struct {
	Epoch         int32
	Subtopologies []Subtopology
}

type (
	// Subtopology is a part of a topology that exchanges records with the others only through topics.
	Subtopology = kmsg.StreamsGroupHeartbeatRequestTopologySubtopology
	// CopartitionGroup has the indexes of those sources of a subtopology that need equally many partitions.
	CopartitionGroup = kmsg.StreamsGroupHeartbeatRequestTopologySubtopologyCopartitionGroup
)

func (*StreamsGroup) Type() Type       { return TypeStreamsGroup }
func (*StreamsMember) Type() Type      { return TypeStreamsMember }
func (*StreamsTargetEpoch) Type() Type { return TypeStreamsTargetEpoch }
func (*StreamsTarget) Type() Type      { return TypeStreamsTarget }
func (*StreamsCurrent) Type() Type     { return TypeStreamsCurrent }
func (*StreamsTopology) Type() Type    { return TypeStreamsTopology }
