// SPDX-License-Identifier: Apache-2.0

package segment

import (
	"errors"
	"slices"

	"gregor/internal/protocol/batch"
)

// RecordTimes is the result of ReadTimes.
type RecordTimes struct {
	// Next is the offset up to which batches were read, and Bytes is their size.
	Next, Bytes  int64
	MaxTimestamp int64
	// Misstated reports whether a header has another largest timestamp than its records.
	Misstated bool
}

// ReadTimes compares the headers of the offsets [from, upTo) with the timestamps of their records, until it has passed budget
// bytes. It steps over holes. For records that cannot be read, the header counts.
func (s *Segment) ReadTimes(from, upTo, budget int64) (RecordTimes, error) {
	got := RecordTimes{Next: upTo, MaxTimestamp: batch.NoTimestamp}
	h, err := s.File()
	if err != nil {
		return got, err
	}
	defer h.Release()

	var whole batch.View
	err = s.Visit(from, upTo, func(pos int64, header batch.View) error {
		newest := header.MaxTimestamp()
		if header.MayMisstateTime() {
			whole = slices.Grow(whole[:0], header.Size())[:header.Size()]
			if _, err := h.ReadAt(whole, pos); err != nil {
				return err
			}
			if whole.CheckCRC() == nil {
				newest, _ = whole.CheckRecords()
			}
		}

		got.Misstated = got.Misstated || newest != header.MaxTimestamp()
		got.MaxTimestamp = max(got.MaxTimestamp, newest)
		got.Bytes += int64(header.Size())
		if got.Bytes < budget || header.NextOffset() <= from {
			return nil
		}
		got.Next = min(upTo, header.NextOffset())
		return errStop
	})
	if errors.Is(err, errStop) {
		return got, nil
	}
	return got, err
}
