// SPDX-License-Identifier: Apache-2.0

package record

import (
	"encoding/binary"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/protocol/fields"
)

// newStreamsValue returns an empty value for one of StreamsTypes, or nil.
func newStreamsValue(t Type) decoder {
	switch t {
	case TypeStreamsGroup:
		return &StreamsGroup{
			ValidatedTopologyEpoch: -1, AssignmentConfigs: []KeyValue{}, StoredDescriptionEpoch: -1, FailedDescriptionEpoch: -1,
		}
	case TypeStreamsMember:
		return &StreamsMember{}
	case TypeStreamsTargetEpoch:
		return &StreamsTargetEpoch{}
	case TypeStreamsTarget:
		return &StreamsTarget{}
	case TypeStreamsCurrent:
		return &StreamsCurrent{}
	case TypeStreamsTopology:
		return &StreamsTopology{}
	}
	return nil
}

func (v *StreamsGroup) append(b []byte) []byte {
	b = fields.AppendInt64(fields.AppendInt32(b, v.Epoch), v.MetadataHash)
	var known []Tag
	epoch := func(tag int, e int32) {
		if e != -1 {
			known = append(known, Tag{tag, fields.AppendInt32(nil, e)})
		}
	}
	epoch(0, v.ValidatedTopologyEpoch)
	if v.AssignmentConfigs == nil { // the default is an empty list
		known = append(known, Tag{1, []byte{0}})
	} else if len(v.AssignmentConfigs) > 0 {
		known = append(known, Tag{1, appendKeyValues(nil, v.AssignmentConfigs)})
	}
	epoch(2, v.StoredDescriptionEpoch)
	epoch(3, v.FailedDescriptionEpoch)
	return appendTags(b, known, nil)
}

func (v *StreamsGroup) decode(r *reader) {
	v.Epoch, v.MetadataHash = r.Int32(), r.Int64()
	for _, tag := range r.tags(nil) {
		c := reader{fields.Reader{B: tag.Content}}
		switch tag.Number {
		case 0:
			v.ValidatedTopologyEpoch = c.Int32()
		case 1:
			v.AssignmentConfigs = nil
			if !c.skipNullList() {
				v.AssignmentConfigs = c.keyValues()
			}
		case 2:
			v.StoredDescriptionEpoch = c.Int32()
		case 3:
			v.FailedDescriptionEpoch = c.Int32()
		}
		if c.Bad {
			r.Fail()
		}
	}
}

func (v *StreamsMember) append(b []byte) []byte {
	b = fields.AppendCompactNullable(fields.AppendCompactNullable(b, v.InstanceID), v.RackID)
	b = fields.AppendCompactString(fields.AppendCompactString(b, v.ClientID), v.ClientHost)
	b = fields.AppendInt32(fields.AppendInt32(b, v.RebalanceTimeoutMillis), v.TopologyEpoch)
	b = fields.AppendCompactString(b, v.ProcessID)
	if e := v.Endpoint; e == nil {
		b = append(b, 0xff)
	} else {
		b = fields.AppendCompactString(append(b, 1), e.Host)
		b = appendTags(binary.BigEndian.AppendUint16(b, e.Port), nil, nil)
	}
	return appendTags(appendKeyValues(b, v.ClientTags), nil, nil)
}

func (v *StreamsMember) decode(r *reader) {
	v.InstanceID, v.RackID = r.nullable(), r.nullable()
	v.ClientID, v.ClientHost = r.string(), r.string()
	v.RebalanceTimeoutMillis, v.TopologyEpoch = r.Int32(), r.Int32()
	v.ProcessID = r.string()
	if int8(r.Byte()) >= 0 {
		v.Endpoint = &Endpoint{r.string(), r.Uint16()}
		r.tags(nil)
	}
	v.ClientTags = r.keyValues()
	r.tags(nil)
}

func (v *StreamsTarget) append(b []byte) []byte {
	return appendTags(v.Tasks.append(b, false), nil, nil)
}

func (v *StreamsTarget) decode(r *reader) {
	for role := range v.Tasks {
		v.Tasks[role] = structures(r, 3, func(t *Tasks) { t.Subtopology, t.Partitions = r.string(), r.int32s() })
	}
	r.tags(nil)
}

func (v *StreamsCurrent) append(b []byte) []byte {
	b = append(fields.AppendInt32(fields.AppendInt32(b, v.Epoch), v.PreviousEpoch), byte(v.State))
	return appendTags(v.PendingRevocation.append(v.Assigned.append(b, true), true), nil, nil)
}

func (v *StreamsCurrent) decode(r *reader) {
	v.Epoch = r.Int32()
	v.PreviousEpoch = r.Int32()
	v.State = int8(r.Byte())
	v.Assigned, v.PendingRevocation = r.tasksWithEpochs(), r.tasksWithEpochs()
	r.tags(nil)
}

func (v *TasksByRole) append(b []byte, epochs bool) []byte {
	for _, tasks := range v {
		b = fields.AppendCompactLength(b, len(tasks))
		for _, t := range tasks {
			var known []Tag
			if epochs && t.AssignmentEpochs == nil { // the default is an empty list
				known = []Tag{{0, []byte{0}}}
			} else if len(t.AssignmentEpochs) > 0 {
				known = []Tag{{0, appendInt32s(nil, t.AssignmentEpochs)}}
			}
			b = appendTags(appendInt32s(fields.AppendCompactString(b, t.Subtopology), t.Partitions), known, nil)
		}
	}
	return b
}

func (r *reader) tasksWithEpochs() (all TasksByRole) {
	for role := range all {
		all[role] = list(r, 3, func(t *Tasks) {
			t.Subtopology, t.Partitions = r.string(), r.int32s()
			t.AssignmentEpochs = []int32{}
			r.tags(func(r *reader) {
				t.AssignmentEpochs = nil
				if !r.skipNullList() {
					t.AssignmentEpochs = r.int32s()
				}
			})
		})
	}
	return all
}

func (v *StreamsTopology) append(b []byte) []byte {
	b = appendStructures(fields.AppendInt32(b, v.Epoch), v.Subtopologies, func(b []byte, s *Subtopology) []byte {
		b = fields.AppendCompactString(b, s.SubtopologyID)
		b = appendStrings(appendStrings(b, s.SourceTopics), s.SourceTopicRegex)
		b = appendStructures(b, s.StateChangelogTopics, appendTopicInfo)
		b = appendStrings(b, s.RepartitionSinkTopics)
		b = appendStructures(b, s.RepartitionSourceTopics, appendTopicInfo)
		return appendStructures(b, s.CopartitionGroups, func(b []byte, g *CopartitionGroup) []byte {
			for _, indexes := range [][]int16{g.SourceTopics, g.SourceTopicRegex, g.RepartitionSourceTopics} {
				b = fields.AppendCompactLength(b, len(indexes))
				for _, i := range indexes {
					b = binary.BigEndian.AppendUint16(b, uint16(i))
				}
			}
			return b
		})
	})
	return appendTags(b, nil, nil)
}

func (v *StreamsTopology) decode(r *reader) {
	indexes := func() []int16 { return list(r, 2, func(i *int16) { *i = r.Int16() }) }
	v.Epoch = r.Int32()
	v.Subtopologies = structures(r, 8, func(s *Subtopology) {
		s.SubtopologyID = r.string()
		s.SourceTopics, s.SourceTopicRegex = r.strings(), r.strings()
		s.StateChangelogTopics = structures(r, 9, r.topicInfo)
		s.RepartitionSinkTopics = r.strings()
		s.RepartitionSourceTopics = structures(r, 9, r.topicInfo)
		s.CopartitionGroups = structures(r, 4, func(g *CopartitionGroup) {
			g.SourceTopics = indexes()
			g.SourceTopicRegex = indexes()
			g.RepartitionSourceTopics = indexes()
		})
	})
	r.tags(nil)
}

func appendTopicInfo(b []byte, t *kmsg.TopicInfo) []byte {
	b = fields.AppendInt32(fields.AppendCompactString(b, t.Topic), t.NumPartitions)
	b = binary.BigEndian.AppendUint16(b, uint16(t.ReplicationFactor))
	return appendStructures(b, t.Configs, func(b []byte, c *kmsg.TopicInfoConfig) []byte {
		b = fields.AppendCompactString(b, c.Key)
		return fields.AppendCompactString(b, c.Value)
	})
}

func (r *reader) topicInfo(t *kmsg.TopicInfo) {
	t.Topic = r.string()
	t.NumPartitions = r.Int32()
	t.ReplicationFactor = r.Int16()
	t.Configs = structures(r, 3, func(c *kmsg.TopicInfoConfig) { c.Key, c.Value = r.string(), r.string() })
}

func appendKeyValues(b []byte, all []KeyValue) []byte {
	return appendStructures(b, all, func(b []byte, kv *KeyValue) []byte {
		return fields.AppendCompactString(fields.AppendCompactString(b, kv.Key), kv.Value)
	})
}

func (r *reader) keyValues() []KeyValue {
	return structures(r, 3, func(kv *KeyValue) { kv.Key, kv.Value = r.string(), r.string() })
}

// appendStructures appends a list of structures without tagged fields.
func appendStructures[T any](b []byte, all []T, one func([]byte, *T) []byte) []byte {
	b = fields.AppendCompactLength(b, len(all))
	for i := range all {
		b = appendTags(one(b, &all[i]), nil, nil)
	}
	return b
}

// structures reads a list of structures, and skips their tagged fields.
func structures[T any](r *reader, size int, read func(*T)) []T {
	return list(r, size, func(v *T) {
		read(v)
		r.tags(nil)
	})
}

// skipNullList reads a null list, if that is next.
func (r *reader) skipNullList() bool {
	return len(r.B) > 0 && r.B[0] == 0 && r.Byte() == 0
}
