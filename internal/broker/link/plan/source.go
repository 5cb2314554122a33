// SPDX-License-Identifier: Apache-2.0

// Package plan decides what a link does: which fetched batches a mirror takes, when it must stop, which topics
// and settings are copied, when the offsets of groups may be applied, and when a mirror can be promoted. It is pure.
// Times are milliseconds since 1970. docs/architecture/links.md gives the reasons.
package plan

import "gregor/internal/broker/meta"

// Cluster is what the source says of itself.
type Cluster struct {
	ID       string
	Topics   map[string]*SourceTopic // without those that do not exist
	LacksIDs bool                    // its release has no topic ids, or one of its topics has none
}

// SourceTopic is a topic of the source.
type SourceTopic struct {
	ID       meta.UUID
	Replicas int16
	Leaders  []Leader // by partition
	Err      error    // why it cannot be described, such as a missing right
}

// Leader is the leader of a partition in the source. Its broker is -1 if there is none.
type Leader struct{ Broker, Epoch int32 }

// Position is an offset of a partition of the source, whose leader is expected to have an epoch.
type Position struct {
	Topic       string
	TopicID     meta.UUID
	Partition   int32
	LeaderEpoch int32
	Offset      int64
}

// Offset is the start or the high watermark of a partition of the source, or the end of one of its leader epochs.
type Offset struct {
	Offset int64
	Epoch  int32
	Err    error
}

// Fetched is the source's answer for one partition.
type Fetched struct {
	TopicID              meta.UUID
	Partition            int32
	Err                  error
	Start, HighWatermark int64
	Records              []byte
	ByName               bool // the source has not checked the topic's id, as Kafka does from 3.1 on
}

// Sample asks for the first bytes at a position.
type Sample struct {
	Position
	MaxBytes int32
}

// SourceSettings are the settings of a topic or a group of the source.
type SourceSettings struct {
	Values map[string]SourceValue
	Err    error
}

// SourceValue is the value of a setting, which is either the resource's own or a default.
type SourceValue struct {
	Text string
	Own  bool
}

// SourceGroup is a group of the source with its committed offsets, or the start offsets of a share group.
type SourceGroup struct {
	ID       string
	Share    bool
	Members  bool // it had members before its offsets were read
	Unstable bool // offsets are missing, because they are in an open transaction
	Offsets  []GroupOffset
	Err      error

	Standalone bool                     // it has never had members, so its consumers assign their partitions themselves
	Lags       map[TopicPartition]int64 // of a share group: the unfinished records, where the source tells them
}

// TopicPartition names a partition of the source.
type TopicPartition struct {
	Topic     string
	Partition int32
}

// GroupOffset is a group's offset in a partition.
type GroupOffset struct {
	Topic     string
	TopicID   meta.UUID // in this cluster, once the offset may be applied
	Partition int32
	Offset    int64
	Metadata  string `json:",omitempty"`
}
