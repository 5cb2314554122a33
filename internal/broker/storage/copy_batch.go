// SPDX-License-Identifier: Apache-2.0

package storage

import "gregor/internal/protocol/batch"

// CopyBatch is segment.Segment.CopyBatch for the log. If it returns nil, the caller uses Read.
func (l *Log) CopyBatch(offset int64, buffer []byte) batch.View {
	if l.usable() != nil || offset < l.Start() || offset >= l.End() || l.ensureOpen() != nil {
		return nil
	}
	all := *l.segs.Load()
	if len(all) == 0 {
		return nil
	}
	s := all[segmentFor(all, offset)]
	if !s.Acquire() {
		return nil
	}
	defer s.Release()

	h, err := s.File()
	if err != nil {
		return nil
	}
	defer h.Release()
	return s.CopyBatch(h, offset, buffer)
}
