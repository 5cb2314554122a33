// SPDX-License-Identifier: Apache-2.0

package logmodel

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"

	"gregor/internal/protocol/batch"
)

// checkBatches compares the records of a response with the model. Those of a follower count only below the high watermark,
// because the others may be truncated.
func (f *Fetch) checkBatches(l *Log, p *Part) error {
	if err := l.checkAbortedList(p.Aborted); err != nil {
		return err
	}

	filter := newAbortFilter(p.Aborted)
	next := p.Offset
	for rest, first := p.Batches, true; len(rest) > 0; first = false {
		v, after, err := batch.Next(rest)
		if err == nil {
			err = v.CheckCRC()
		}
		if err != nil {
			return fmt.Errorf("%w: the batch after offset %d: %w", ErrWrongRecord, next, err)
		}
		rest = after

		switch {
		case v.NextOffset() <= next || (!first && v.BaseOffset() < next):
			return fmt.Errorf("%w: a batch has the offsets %d to %d, want %d next", ErrWrongRecord, v.BaseOffset(), v.LastOffset(), next)
		case f.Follower && v.NextOffset() > p.HighWatermark:
			return nil
		case v.NextOffset() > p.HighWatermark || (f.Committed && v.BaseOffset() >= p.Stable):
			return fmt.Errorf("%w: offset %d is not visible yet", ErrIsolation, v.LastOffset())
		}

		if err := f.checkBatch(l, v, next, filter.drops(v)); err != nil {
			return err
		}
		next = v.NextOffset()
	}
	return nil
}

func (f *Fetch) checkBatch(l *Log, v batch.View, next int64, dropped bool) error {
	err := v.Each(nil, func(r batch.Record) error {
		offset := v.BaseOffset() + int64(r.OffsetDelta)
		if offset > v.LastOffset() {
			return fmt.Errorf("%w: offset %d is in a batch that ends at %d", ErrWrongRecord, offset, v.LastOffset())
		}
		if err := l.checkSkipped(next, offset, false); err != nil {
			return err
		}
		next = max(next, offset+1)

		want := &l.records[offset]
		if err := want.compareStored(v, r); err != nil {
			return fmt.Errorf("offset %d: %w", offset, err)
		}
		if !f.Committed || want.Marker || want.Txn == nil {
			return nil
		}

		if decided := want.Txn.Decided; decided == 0 || decided > f.Received {
			return fmt.Errorf("%w: offset %d is of an open transaction", ErrIsolation, offset)
		}
		if dropped != want.aborted() {
			return fmt.Errorf("%w: offset %d is aborted: %t by the response's list, want %t", ErrIsolation, offset, dropped, want.aborted())
		}
		return nil
	})
	if err != nil {
		return err
	}
	return l.checkSkipped(next, v.NextOffset(), false)
}

func (r *Record) compareStored(v batch.View, got batch.Record) error {
	inTxn := v.Attributes().Transactional()
	if v.Attributes().Control() != r.Marker || inTxn != (r.Txn != nil) || (inTxn && v.ProducerID() != r.Txn.Producer) {
		return fmt.Errorf("%w: attributes %#x of producer %d, want marker %t and transaction %+v",
			ErrWrongRecord, v.Attributes(), v.ProducerID(), r.Marker, r.Txn)
	}
	if !r.Marker {
		return r.compare(v.Timestamp(got), got.Key, got.Value)
	}

	control, err := batch.ParseControl(got)
	if err != nil {
		return fmt.Errorf("%w: %w", ErrWrongRecord, err)
	}
	if (control.Type == batch.Commit) != r.Txn.Commit {
		return fmt.Errorf("%w: a marker of type %d, want that of %+v", ErrWrongRecord, control.Type, r.Txn)
	}
	return nil
}

func (r *Record) compare(time int64, key, value []byte) error {
	if time == r.Time && sameBytes(key, r.Key) && sameBytes(value, r.Value) {
		return nil
	}
	return fmt.Errorf("%w: key %q at time %d with %d bytes %.8x, want key %q at time %d with %d bytes %.8x",
		ErrWrongRecord, key, time, len(value), value, r.Key, r.Time, len(r.Value), r.Value)
}

func sameBytes(a, b []byte) bool { return bytes.Equal(a, b) && (a == nil) == (b == nil) }

// checkAbortedList requires each entry to name a record of an aborted transaction. That need not be its first one, which a
// replica may never have had.
func (l *Log) checkAbortedList(list []Aborted) error {
	for _, a := range list {
		if a.First <= l.maxStart {
			continue
		}
		if a.First >= l.End() || !l.records[a.First].aborted() || l.records[a.First].Txn.Producer != a.Producer {
			return fmt.Errorf("%w: the list has %+v, which is no aborted transaction", ErrIsolation, a)
		}
	}
	return nil
}

// abortFilter applies a response's list of aborted transactions to its batches, as consumers do.
type abortFilter struct {
	ahead    []Aborted
	aborting map[int64]bool
}

func newAbortFilter(list []Aborted) *abortFilter {
	ahead := slices.SortedFunc(slices.Values(list), func(a, b Aborted) int { return cmp.Compare(a.First, b.First) })
	return &abortFilter{ahead: ahead, aborting: map[int64]bool{}}
}

func (f *abortFilter) drops(v batch.View) bool {
	for len(f.ahead) > 0 && f.ahead[0].First <= v.LastOffset() {
		f.aborting[f.ahead[0].Producer] = true
		f.ahead = f.ahead[1:]
	}

	if control, ok, err := v.Control(); err == nil && ok && control.Type == batch.Abort {
		delete(f.aborting, v.ProducerID())
	}
	return v.Attributes().Transactional() && f.aborting[v.ProducerID()]
}
