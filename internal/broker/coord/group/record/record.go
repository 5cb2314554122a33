// SPDX-License-Identifier: Apache-2.0

// Package record encodes and decodes the records of consumer groups (KIP-848) and later kinds in
// __consumer_offsets, as Kafka 4.4 writes them. The format is described in
// docs/formats/consumer-offsets.md.
package record

// Type is the type of a record, with which its key begins.
type Type int16

// The types of the records of consumer groups.
const (
	TypeGroup          Type = 3  // *Group
	TypeTopics         Type = 4  // *Topics; written until Kafka 4.0, only read and deleted since
	TypeMember         Type = 5  // *Member
	TypeTargetEpoch    Type = 6  // *TargetEpoch
	TypeTargetOfMember Type = 7  // *Target
	TypeCurrent        Type = 8  // *Current
	TypeExpression     Type = 16 // *Expression
)

// Change is one record. It is immutable, and may share its slices with the state it was made
// from or applied to.
type Change struct {
	Type  Type
	Group string
	// Name is what the key contains after the group: the member id (types 5, 7 and 8), the
	// regular expression (type 16), or "" (types 3, 4 and 6).
	Name string
	// Value has the type that belongs to Type; nil is a tombstone.
	Value Value
}

// Value is the value of a record: a pointer to one of the structures below.
type Value interface {
	Type() Type
	append(b []byte) []byte
}

// Group is the state of the group itself.
type Group struct {
	Epoch int32
	// MetadataHash is that of the subscribed topics; 0: none, or not known.
	MetadataHash int64
	Unknown      []Tag
}

// Topics is the metadata of the subscribed topics, which a stored group may have instead of the hash.
type Topics struct {
	Topics  []TopicMetadata
	Unknown []Tag
}

// TopicMetadata is one topic of Topics.
type TopicMetadata struct {
	TopicID    [16]byte
	Name       string
	Partitions int32 // their number
	Racks      []PartitionRacks
	Unknown    []Tag
}

// PartitionRacks are the racks of a partition's replicas.
type PartitionRacks struct {
	Partition int32
	Racks     []string
	Unknown   []Tag
}

// Member is what a member told about itself.
type Member struct {
	InstanceID *string
	RackID     *string
	ClientID   string
	ClientHost string
	TopicNames []string
	// TopicRegex is the regular expression to which the member subscribes.
	TopicRegex             *string
	RebalanceTimeoutMillis int32
	ServerAssignor         *string
	Classic                *ClassicMember // nil: the member uses the consumer protocol
	// OmitsProtocol is set if the record lacks the tag of Classic, instead of having a null there. Gregor reads both as
	// the consumer protocol. Kafka reads a missing tag as a classic member without protocols.
	OmitsProtocol bool
	Unknown       []Tag
}

// ClassicMember is what is stored of a member that uses the classic protocol.
type ClassicMember struct {
	SessionTimeoutMillis int32
	Protocols            []ClassicProtocol
	Unknown              []Tag
}

// ClassicProtocol is an assignor of the client with the member's subscription.
type ClassicProtocol struct {
	Name     string
	Metadata []byte
	Unknown  []Tag
}

// TargetEpoch is written after the targets of all members that changed.
type TargetEpoch struct {
	Epoch int32
	// Timestamp is when the target was computed (ms); 0: not known.
	Timestamp int64
	Unknown   []Tag
}

// Target is what a member is to have.
type Target struct {
	Partitions []Partitions
	Unknown    []Tag
}

// Current is what a member has.
type Current struct {
	Epoch         int32
	PreviousEpoch int32
	State         int8
	Assigned      []Partitions
	// PendingRevocation are the partitions that the member must give back first.
	PendingRevocation []Partitions
	Unknown           []Tag
}

// Partitions are partitions of one topic.
type Partitions struct {
	TopicID    [16]byte
	Partitions []int32
	// AssignmentEpochs are the epochs at which the member was assigned each of the Partitions. They
	// are not known if their number is another one. Only Current has them.
	AssignmentEpochs []int32
	Unknown          []Tag
}

// Expression contains the topics that match a regular expression.
type Expression struct {
	Topics []string
	// Version is that of the metadata from which Topics were resolved.
	Version   int64
	Timestamp int64 // ms
	Unknown   []Tag
}

// Tag is a tagged field of a later release.
type Tag struct {
	Number  int
	Content []byte
}

func (*Group) Type() Type       { return TypeGroup }
func (*Topics) Type() Type      { return TypeTopics }
func (*Member) Type() Type      { return TypeMember }
func (*TargetEpoch) Type() Type { return TypeTargetEpoch }
func (*Target) Type() Type      { return TypeTargetOfMember }
func (*Current) Type() Type     { return TypeCurrent }
func (*Expression) Type() Type  { return TypeExpression }
