// SPDX-License-Identifier: Apache-2.0

package tier

import (
	"context"
	"errors"
	"math"
	"slices"

	"gregor/internal/broker/replica"
	"gregor/internal/broker/storage"
	"gregor/internal/broker/tier/plan"
	"gregor/internal/protocol/batch"
)

// Search implements replica.Remote.
func (s *Service) Search(
	ctx context.Context, u replica.Uploaded, timestamp, upTo int64,
) (at storage.TimestampOffset, found bool, err error) {
	err = untilNoConflict(func() error {
		at, found, err = lookup{s.reader, u, ctx}.search(timestamp, upTo)
		if IsDamage(err) {
			err = s.confirmDamage(ctx, u, err)
		}
		if errors.Is(err, errEvicted) || errors.Is(err, errPointerChanged) {
			u.Pointer, _ = s.cfg.Image().Pointer(u.Topic, u.Index)
			return errPointerChanged
		}
		return err
	})
	return at, found, err
}

func (l lookup) search(timestamp, upTo int64) (at storage.TimestampOffset, found bool, err error) {
	m, err := l.manifest(l.ctx, l.Uploaded)
	if err != nil {
		return at, false, err
	}
	entries, _ := m.Covering(l.Pointer, upTo)
	if timestamp == replica.MaxTimestamp {
		if timestamp, err = l.largestTimestamp(entries); err != nil || timestamp < 0 {
			return at, false, err
		}
	}
	fits := func(r storage.TimestampOffset) bool { return r.Timestamp >= timestamp && r.Offset >= l.Pointer.Start }
	for _, e := range entries {
		if at, found, err = l.findRecord(e, func() int64 { return timestamp }, fits); found || err != nil {
			break
		}
	}
	return at, found, err
}

// largestTimestamp reads records only of an object that begins below the log start, or whose timestamps are unchecked.
func (l lookup) largestTimestamp(entries []plan.Entry) (int64, error) {
	largest := batch.NoTimestamp
	for _, e := range slices.Backward(entries) {
		whole := e.First > l.Pointer.Start || (e.First == 0 && l.Pointer.Start == 0)
		if whole && e.Times != plan.TimesUnchecked {
			largest = max(largest, e.MaxTimestamp)
			continue
		}
		_, _, err := l.findRecord(e, func() int64 { return largest + 1 }, func(r storage.TimestampOffset) bool {
			if r.Offset >= l.Pointer.Start {
				largest = max(largest, r.Timestamp)
			}
			return false
		})
		if err != nil {
			return 0, err
		}
	}
	return largest, nil
}

// aheadMs returns by how much the topic lets a timestamp be ahead of the clock.
func (l lookup) aheadMs() int64 {
	if p := l.s.cfg.Table().ByID(l.Topic, l.Index); p != nil {
		return p.Config().Rules.AfterMax
	}
	return math.MaxInt64
}

// newestInChunk returns the largest timestamp of a chunk's records. One that had to be read is remembered, so that a search
// which has timed out gets further at its next attempt.
func (l lookup) newestInChunk(e plan.Entry, index int, row plan.Chunk) (int64, error) {
	if e.Times == plan.TimesRight {
		return row.MaxTimestamp, nil
	}
	key := chunkKey{e.Name, index}
	if newest, ok := l.chunkTimes.get(key); ok {
		return newest, nil
	}

	x, err := l.chunk(e, index)
	if err != nil {
		return 0, err
	}
	whole, err := l.cache.whole(x, false)
	if err != nil {
		return 0, err
	}
	defer whole.Release()

	var check plan.TimeCheck
	var batches replica.BatchReader
	for batches.Reset(whole); batches.More(); {
		if _, err := batches.Next(); err != nil {
			return 0, err
		}
		v, err := batches.Whole()
		if err != nil {
			return 0, err
		}
		check.Add(v, false)
	}

	l.chunkTimes.put(key, check.Newest())
	return check.Newest(), nil
}

// findRecord finds the first record of an object that fits. It skips chunks and batches whose timestamps are all below least.
func (l lookup) findRecord(
	e plan.Entry, least func() int64, fits func(storage.TimestampOffset) bool,
) (at storage.TimestampOffset, found bool, err error) {
	if e.NewestPossible(l.aheadMs()) < least() {
		return at, false, nil
	}
	rows := []plan.Chunk{{Next: e.Next, MaxTimestamp: e.MaxTimestamp}}
	if e.Chunks != 1 {
		footer, err := l.footer(e)
		if err != nil {
			return at, false, err
		}
		rows = footer.Chunks
	}
	for index, row := range rows {
		if row.Next <= l.Pointer.Start {
			continue
		}
		newest, err := l.newestInChunk(e, index, row)
		if err != nil {
			return at, false, err
		}
		if newest < least() {
			continue
		}

		x, err := l.chunk(e, index)
		if err != nil {
			return at, false, err
		}
		if at, found, err = l.findInChunk(x, least, fits); found || err != nil {
			return at, found, err
		}
	}
	return at, false, nil
}

func (l lookup) findInChunk(
	x *chunk, least func() int64, fits func(storage.TimestampOffset) bool,
) (at storage.TimestampOffset, found bool, err error) {
	whole, err := l.cache.whole(x, false)
	if err != nil {
		return at, false, err
	}
	defer whole.Release()
	var batches replica.BatchReader
	for batches.Reset(whole); batches.More() && !found; {
		header, err := batches.Next()
		if err != nil {
			return at, false, err
		}
		if (header.MaxTimestamp() < least() && !header.MayMisstateTime()) || header.NextOffset() <= l.Pointer.Start {
			continue
		}
		v, err := batches.Whole()
		if err != nil {
			return at, false, err
		}
		if at, found, err = storage.FindRecord(v, fits); err != nil {
			return at, false, err
		}
	}
	return at, found, nil
}
