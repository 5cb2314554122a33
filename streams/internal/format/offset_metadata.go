// SPDX-License-Identifier: Apache-2.0

package format

import (
	"encoding/base64"
	"maps"
	"slices"

	"gregor/internal/protocol/fields"
)

// OffsetMetadata is committed with an offset (TopicPartitionMetadata).
type OffsetMetadata struct {
	Time  int64            // the greatest record time of the partition, or -1
	Marks map[string]int64 // the progress of operators, by name
	Merge *MergeState      // nil unless the task has something to say about merging
}

// Clock returns MergeState.Clock, or -1.
func (m OffsetMetadata) Clock() int64 {
	if m.Merge == nil {
		return -1
	}
	return m.Merge.Clock
}

// String encodes m in version 2.
func (m OffsetMetadata) String() string {
	b := AppendInt64([]byte{2}, m.Time)
	if len(m.Marks) > 0 || m.Merge != nil {
		b = fields.AppendInt32(b, int32(len(m.Marks)))
	}
	for _, name := range slices.Sorted(maps.Keys(m.Marks)) {
		b = AppendInt64(AppendSized(b, []byte(name)), m.Marks[name])
	}
	if m.Merge != nil {
		b = m.Merge.append(b)
	}
	return base64.StdEncoding.EncodeToString(b)
}

// ParseOffsetMetadata treats what it cannot read as empty, as Java does: a
// tool may have committed the offset.
func ParseOffsetMetadata(s string) OffsetMetadata {
	b, err := base64.StdEncoding.DecodeString(s)
	if err != nil {
		return OffsetMetadata{Time: -1}
	}
	r := newReader(b)
	version := r.Byte()
	m := OffsetMetadata{Time: r.Int64(), Marks: map[string]int64{}}
	if len(r.B) > 0 {
		for n := r.Int32(); n > 0 && !r.Bad; n-- {
			name := string(r.sized())
			m.Marks[name] = r.Int64()
		}
	}
	if r.Bad || version < 1 || version > 2 {
		return OffsetMetadata{Time: -1}
	}
	m.Merge = parseMergeState(r.B)
	return m
}
