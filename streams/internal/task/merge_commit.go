// SPDX-License-Identifier: Apache-2.0

package task

import (
	"encoding/base64"

	"gregor/streams/internal/format"
)

// spareMetadata is the number of bytes that lanes leave for marks that come and go.
const spareMetadata = 128

// roomForLanes returns the bytes of offset metadata that remain for the positions of an input's lanes. The result is negative
// if a format.MergeState does not fit at all. Lanes get only what the marks leave, so merging makes no program fail.
func (t *Task) roomForLanes() int {
	m := format.ParseOffsetMetadata(t.metadata(new(Input)))
	return base64.StdEncoding.DecodedLen(maxMetadata-len(m.String())) - format.MergeStateBytes - spareMetadata
}

// metadataToCommit adds to the marks what the readers of the task's records and the task's next owner need for merging.
func (t *Task) metadataToCommit(in *Input) string {
	hasClock := t.HasReaders()
	if !hasClock && t.SafeToGoBack() {
		return t.metadata(in)
	}

	m := format.ParseOffsetMetadata(t.metadata(in))
	m.Merge = &format.MergeState{Clock: -1}
	if hasClock {
		m.SetProgress(0, format.Progress{Clock: t.merger.progress.Clock, HeldUntil: t.merger.progress.HeldUntil})
	}
	if in.lanes != nil {
		m.Merge.Lanes = in.lanes.Lanes()
	}
	return m.String()
}

// HasGaps reports whether records above the offset of one of the positions are processed.
func HasGaps(positions map[string]Position) bool {
	for _, at := range positions {
		if m := format.ParseOffsetMetadata(at.Metadata).Merge; m != nil && len(m.Lanes.Ahead) > 0 {
			return true
		}
	}
	return false
}

// Within returns the position without its lanes if those do not belong to it: if the offset was moved back,
// or if the partition ends before them, because it was created again. They would hide records that were never processed.
func (p Position) Within(end int64) Position {
	m := format.ParseOffsetMetadata(p.Metadata)
	if m.Merge != nil && (p.Offset < m.Merge.Lanes.Base || end < m.Merge.Lanes.End()) {
		m.Merge = nil
		p.Metadata = m.String()
	}
	return p
}
