// SPDX-License-Identifier: Apache-2.0

package api

import (
	"gregor/internal/broker/replica"
	"gregor/internal/broker/storage"
	"gregor/internal/protocol/wire"
)

// Partitions finds the partitions that this broker hosts. Get, GetName and GetByID are
// called for each partition of each Produce and Fetch and must not allocate.
//
// All errors are Kafka's.
type Partitions interface {
	// Get returns UNKNOWN_TOPIC_OR_PARTITION if the cluster has no such partition, and
	// NOT_LEADER_OR_FOLLOWER if this broker has no replica of it. name is borrowed.
	Get(name []byte, partition int32) (Partition, error)
	GetName(name string, partition int32) (Partition, error)
	// GetByID returns UNKNOWN_TOPIC_ID if no topic has this id, else the same as Get.
	GetByID(id [16]byte, partition int32) (Partition, error)
	// TopicName returns the name of the topic with this id, or "".
	TopicName(id [16]byte) string
	// Leader returns the partition's current leader (KIP-951); its Node is -1 if there is none.
	Leader(topic string, partition int32, listener string) Leader
}

// Leader is the leader of a partition and its address on the client's listener.
type Leader struct {
	Node, Epoch int32
	Host        string
	Port        int32
	Rack        *string
}

// Partition is what Produce and Fetch need of a replica.Partition, which documents the
// methods.
type Partition interface {
	Topic() string
	LogStart() int64
	Append(records []byte, acks int16, o replica.AppendOptions) (replica.Result, error)
	BeginTxn(producerID int64, epoch int16, first int32, version2 bool) (uint64, error)
	AwaitCommitted(upTo int64, epoch int32, w replica.Waker) bool
	Committed(upTo int64, epoch int32) error
	Read(r replica.ReadRequest) (replica.Read, error)
	ReadPastEmptyBatches(r replica.ReadRequest) (replica.Read, error)
	AwaitReadable(iso replica.Isolation, seen int64, room replica.Room, w replica.Waker) bool
	InSync(replica int32) bool
	Watch(w replica.Waker) bool
	Forget(w replica.Waker)
}

var _ Partition = (*replica.Partition)(nil)

// recordsPart returns the part of a reply that sends the records of s.
func recordsPart(s *storage.Slice) wire.Part {
	return wire.Part{Bytes: s.Bytes, File: s.File, Off: s.Off, N: s.N}
}
