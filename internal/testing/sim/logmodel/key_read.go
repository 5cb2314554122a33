// SPDX-License-Identifier: Apache-2.0

package logmodel

import (
	"fmt"

	"gregor/internal/protocol/batch"
	"gregor/internal/protocol/extension"
)

// KeyRead is the query of a Part that was read by key, with the page that the broker has returned.
type KeyRead struct {
	extension.KeyQuery
	extension.KeyPage
}

// checkKeyPage compares a page with a full scan of the model over the range that the page claims.
func (f *Fetch) checkKeyPage(l *Log, p *Part, known Known) error {
	k, bound := p.KeyRead, p.HighWatermark
	if f.Committed {
		bound = p.Stable
	}
	from := max(p.Offset, p.Start)
	first, next := from, k.Reached
	if k.Backward {
		first, next = k.Reached, k.End
	}

	switch {
	case k.End != min(k.Before, bound), k.Done != (first <= from && next >= k.End), first < next && (first < from || next > k.End):
		return fmt.Errorf("%w: the page does not fit its range: %+v", ErrOffsets, *k)
	case p.Start < known.Deleted:
		return fmt.Errorf("%w: a deletion below offset %d was acknowledged", ErrUndeleted, known.Deleted)
	case known.LeaderOnly && p.HighWatermark < known.End:
		return fmt.Errorf("%w: a read by key ends below the acknowledged offset %d", ErrWithheld, known.End)
	}

	got, err := l.pageOffsets(p.Batches, first, next)
	if err != nil {
		return err
	}
	if k.Limit > 0 && len(got) > int(k.Limit) {
		return fmt.Errorf("%w: %d records for %+v", ErrLimit, len(got), *k)
	}

	for offset := first; offset < min(next, l.End()); offset++ {
		r := &l.records[offset]
		hasKey := !r.Marker && sameBytes(r.Key, k.Key)
		isHidden := f.Committed && r.Txn != nil && (r.aborted() || r.Txn.Decided == 0 || r.Txn.Decided > f.Received)
		switch {
		case got[offset] && !hasKey:
			return fmt.Errorf("%w: offset %d has the key %q, want %q", ErrWrongRecord, offset, r.Key, k.Key)
		case got[offset] && isHidden:
			return fmt.Errorf("%w: offset %d of the key %q is not committed", ErrIsolation, offset, k.Key)
		case !got[offset] && hasKey && !isHidden && !l.optional(offset):
			return fmt.Errorf("%w: offset %d of the key %q is missing: %+v", ErrSkipped, offset, k.Key, *k)
		}
	}
	return nil
}

// pageOffsets checks that the records of a page ascend within [first, next), and equal those of the model.
func (l *Log) pageOffsets(batches []byte, first, next int64) (map[int64]bool, error) {
	got := map[int64]bool{}
	for len(batches) > 0 {
		v, rest, err := batch.Next(batches)
		if err == nil {
			err = v.CheckCRC()
		}
		if err != nil {
			return nil, fmt.Errorf("%w: %w", ErrWrongRecord, err)
		}
		batches = rest

		err = v.Each(nil, func(r batch.Record) error {
			offset := v.BaseOffset() + int64(r.OffsetDelta)
			if offset < first || offset >= next {
				return fmt.Errorf("%w: the page has offset %d, want one from %d to %d", ErrWrongRecord, offset, first, next-1)
			}
			got[offset], first = true, offset+1
			return l.records[offset].compareStored(v, r)
		})
		if err != nil {
			return nil, err
		}
	}
	return got, nil
}
