// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"errors"
	"io"
	"math"
	"path/filepath"
	"time"

	"gregor/internal/base/vfs"
	"gregor/internal/broker/storage/index"
	"gregor/internal/broker/storage/segment"
	"gregor/internal/broker/storage/timecheck"
	"gregor/internal/protocol/batch"
)

// Gregor verifies a segment's time index and batch headers before retention deletes the segment (checked_times.go).
// Kafka trusts both, so a handover must not give it a segment that seems older than its records.

// StoredTimes is what is known of the timestamps in the batch headers of a StoredLog.
type StoredTimes struct {
	// Misstated tells that a header is wrong, and Unknown that there were too many doubtful batches to read them all.
	Misstated, Unknown bool
}

// plausibleDelay is how long before the last write of a segment its newest header may be dated without raising a doubt.
const plausibleDelay = time.Hour

// Times returns the results of the log's own checks. A log does not save the results for its last few batches, so Times
// reads that many bytes of a stopped log, but only of segments whose headers are much older than their files.
func (l *StoredLog) Times(fsys vfs.FS) (t StoredTimes, _ error) {
	var state timecheck.State
	state.Load(l.content(fsys, checkedTimesName))
	t.Misstated = len(state.Misstated(offsetRange(l.start, math.MaxInt64))) > 0
	if l.stopped == nil {
		return t, nil
	}

	budget := unsavedTimesBytes
	for _, s := range l.stopped.segs {
		gap, isUnchecked := state.Unchecked(offsetRange(max(s.Base, l.start), s.Next))
		if !isUnchecked || t.Misstated || t.Unknown {
			continue
		}
		info, err := fsys.Stat(filepath.Join(l.path, segment.FileName(s.Base, segment.LogSuffix)))
		if err != nil {
			return t, err
		}
		if s.MaxTimestamp >= info.ModTime().Add(-plausibleDelay).UnixMilli() {
			continue
		}

		err = l.walkSegment(fsys, s.Base, gap.First, func(header batch.View, whole io.Reader) (goesOn bool) {
			budget -= header.Size()
			t.Unknown = budget < 0
			if !t.Unknown && header.MayMisstateTime() {
				t = timesOfBatch(whole)
			}
			return !t.Misstated && !t.Unknown
		})
		if err != nil && !errors.Is(err, errEndOfSearch) {
			return t, err
		}
	}
	return t, nil
}

func timesOfBatch(whole io.Reader) StoredTimes {
	content, err := io.ReadAll(whole)
	v := batch.View(content)
	if err != nil || v.CheckCRC() != nil {
		return StoredTimes{Unknown: true}
	}
	newest, err := v.CheckRecords()
	return StoredTimes{Misstated: newest > v.MaxTimestamp(), Unknown: err != nil}
}

// OldestSegmentTime returns the timestamp by which retention judges the first segment that has records. It is negative
// if that segment has no timestamps, or if the log is empty or in use.
func (l *StoredLog) OldestSegmentTime() int64 {
	if l.stopped == nil {
		return batch.NoTimestamp
	}
	for _, s := range l.stopped.segs {
		if s.Size > 0 && s.Next > l.start {
			return s.MaxTimestamp
		}
	}
	return batch.NoTimestamp
}

// correctTimeIndex replaces an exported time index that does not end with the segment's largest timestamp. An index may
// be as sparse as it likes, so that one entry is enough.
func correctTimeIndex(fsys vfs.FS, folder string, s segment.Known) error {
	path := filepath.Join(folder, segment.FileName(s.Base, segment.TimeSuffix))
	var last index.TimeEntry
	err := readInPieces(fsys, path, func(file io.ReaderAt, size int64) (err error) {
		last, _, err = index.LookupTimeFile(file, size, s.Base, math.MaxInt64)
		return err
	})
	if s.Size == 0 || s.MaxTimestamp < 0 || (err == nil && last.Timestamp == s.MaxTimestamp) {
		return nil
	}

	if err := fsys.RemoveAll(path); err != nil { // The file may be a link to Gregor's.
		return err
	}
	corrected := index.NewTime(s.Base)
	corrected.Append(s.MaxTimestamp, s.MaxOffset)
	return createWith(fsys, path, corrected.AppendTo(nil))
}
