// SPDX-License-Identifier: Apache-2.0

package clean

import (
	"cmp"
	"slices"

	"gregor/internal/broker/storage"
	"gregor/internal/protocol/batch"
)

// txns keeps track of transactions while a cleaning reads the log. It gets the aborted ones from
// the transaction index first, and then every batch in order.
type txns struct {
	upcoming  []storage.AbortedTxn  // by first offset, not yet reached
	aborted   map[int64]*abortedTxn // ongoing, by producer
	committed map[int64]bool        // producers with records since their last marker
}

type abortedTxn struct {
	storage.AbortedTxn
	hasRecords bool // records of it are still in the log
}

func newTxns(aborted []storage.AbortedTxn) *txns {
	aborted = slices.Clone(aborted)
	slices.SortFunc(aborted, func(a, b storage.AbortedTxn) int { return cmp.Compare(a.FirstOffset, b.FirstOffset) })
	return &txns{upcoming: aborted, aborted: map[int64]*abortedTxn{}, committed: map[int64]bool{}}
}

func (t *txns) beginUpTo(offset int64) {
	for len(t.upcoming) > 0 && t.upcoming[0].FirstOffset <= offset {
		a := t.upcoming[0]
		t.upcoming = t.upcoming[1:]
		if old := t.aborted[a.ProducerID]; old == nil || old.LastOffset < a.FirstOffset {
			t.aborted[a.ProducerID] = &abortedTxn{AbortedTxn: a}
		}
	}
}

// data adds a batch of records, and returns whether its transaction was aborted, so that the
// records can be deleted.
func (t *txns) data(v batch.View) (aborted bool) {
	t.beginUpTo(v.LastOffset())
	if !v.Attributes().Transactional() {
		return false
	}
	// The transaction's marker was not read (it is below the cleaned range, or in a segment that is
	// not cleaned). The transaction has ended nevertheless.
	if a := t.aborted[v.ProducerID()]; a != nil && v.BaseOffset() <= a.LastOffset {
		a.hasRecords = true
		return true
	}
	t.committed[v.ProducerID()] = true
	return false
}

// marker adds a control batch, and returns whether no records of its transaction are left. For an
// aborted transaction that had records, keep is the entry that must stay in the transaction index
// with the marker.
func (t *txns) marker(v batch.View) (empty bool, keep *storage.AbortedTxn, err error) {
	t.beginUpTo(v.LastOffset())
	c, ok, err := v.Control()
	switch {
	case err != nil:
		return false, nil, err
	case !ok:
		return true, nil, nil // emptied by an earlier cleaning
	}
	id := v.ProducerID()
	switch c.Type {
	case batch.Abort:
		a := t.aborted[id]
		delete(t.aborted, id)
		if a != nil && a.hasRecords && v.BaseOffset() <= a.LastOffset {
			return false, &a.AbortedTxn, nil
		}
		return true, nil, nil
	case batch.Commit:
		had := t.committed[id]
		delete(t.committed, id)
		return !had, nil, nil
	}
	return false, nil, nil
}
