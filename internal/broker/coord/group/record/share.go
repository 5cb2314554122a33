// SPDX-License-Identifier: Apache-2.0

package record

import "gregor/internal/protocol/fields"

// The types of the records of share groups (KIP-932).
const (
	TypeShareMember      Type = 10 // *ShareMember
	TypeShareGroup       Type = 11 // *ShareGroup
	TypeShareTargetEpoch Type = 12 // *ShareTargetEpoch
	TypeShareTarget      Type = 13 // *ShareTarget
	TypeShareCurrent     Type = 14 // *ShareCurrent
	TypeShareTopics      Type = 15 // *ShareTopics
)

// ShareMember is what a member of a share group told about itself.
type ShareMember struct {
	RackID     *string
	ClientID   string
	ClientHost string
	TopicNames []string
	Unknown    []Tag
}

// ShareGroup is the state of a share group itself.
type ShareGroup Group

// ShareTargetEpoch is the TargetEpoch of a share group.
type ShareTargetEpoch struct{ TargetEpoch }

// ShareTarget is the Target of a member of a share group.
type ShareTarget struct{ Target }

// ShareCurrent is what a member of a share group has.
type ShareCurrent struct {
	Epoch         int32
	PreviousEpoch int32
	State         int8
	Assigned      []Partitions
	Unknown       []Tag
}

// ShareTopics are the partitions of which the share coordinators have, or may have, a state.
type ShareTopics struct {
	Initializing, Initialized []ShareTopic
	Deleting                  []ShareTopic // without partitions
	Unknown                   []Tag
}

// ShareTopic is one topic of ShareTopics.
type ShareTopic struct {
	TopicID    [16]byte
	Name       string
	Partitions []int32
	Unknown    []Tag
}

func (*ShareMember) Type() Type      { return TypeShareMember }
func (*ShareGroup) Type() Type       { return TypeShareGroup }
func (*ShareTargetEpoch) Type() Type { return TypeShareTargetEpoch }
func (*ShareTarget) Type() Type      { return TypeShareTarget }
func (*ShareCurrent) Type() Type     { return TypeShareCurrent }
func (*ShareTopics) Type() Type      { return TypeShareTopics }

func (v *ShareMember) append(b []byte) []byte {
	b = fields.AppendCompactNullable(b, v.RackID)
	b = fields.AppendCompactString(fields.AppendCompactString(b, v.ClientID), v.ClientHost)
	return appendTags(appendStrings(b, v.TopicNames), nil, v.Unknown)
}

func (v *ShareMember) decode(r *reader) {
	*v = ShareMember{RackID: r.nullable(), ClientID: r.string(), ClientHost: r.string(), TopicNames: r.strings(), Unknown: r.tags(nil)}
}

func (v *ShareGroup) append(b []byte) []byte {
	return appendTags(fields.AppendInt64(fields.AppendInt32(b, v.Epoch), v.MetadataHash), nil, v.Unknown)
}

func (v *ShareGroup) decode(r *reader) {
	*v = ShareGroup{Epoch: r.Int32(), MetadataHash: r.Int64(), Unknown: r.tags(nil)}
}

func (v *ShareCurrent) append(b []byte) []byte {
	b = append(fields.AppendInt32(fields.AppendInt32(b, v.Epoch), v.PreviousEpoch), byte(v.State))
	return appendTags(appendPartitions(b, v.Assigned, false), nil, v.Unknown)
}

func (v *ShareCurrent) decode(r *reader) {
	v.Epoch = r.Int32()
	v.PreviousEpoch = r.Int32()
	v.State = int8(r.Byte())
	v.Assigned = r.partitions(false)
	v.Unknown = r.tags(nil)
}

func (v *ShareTopics) append(b []byte) []byte {
	b = appendShareTopics(b, v.Initializing, true)
	b = appendShareTopics(b, v.Initialized, true)
	return appendTags(appendShareTopics(b, v.Deleting, false), nil, v.Unknown)
}

func (v *ShareTopics) decode(r *reader) {
	v.Initializing = r.shareTopics(true)
	v.Initialized = r.shareTopics(true)
	v.Deleting = r.shareTopics(false)
	v.Unknown = r.tags(nil)
}

func appendShareTopics(b []byte, topics []ShareTopic, partitions bool) []byte {
	b = fields.AppendCompactLength(b, len(topics))
	for _, t := range topics {
		b = fields.AppendCompactString(append(b, t.TopicID[:]...), t.Name)
		if partitions {
			b = appendInt32s(b, t.Partitions)
		}
		b = appendTags(b, nil, t.Unknown)
	}
	return b
}

func (r *reader) shareTopics(partitions bool) []ShareTopic {
	return list(r, 18, func(t *ShareTopic) {
		t.TopicID, t.Name = r.UUID(), r.string()
		if partitions {
			t.Partitions = r.int32s()
		}
		t.Unknown = r.tags(nil)
	})
}
