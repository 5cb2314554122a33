// SPDX-License-Identifier: Apache-2.0

package producer

import "math"

// Verification. The first batch of a transaction may be appended only if the transaction
// coordinator has added this partition to the transaction; otherwise no marker would ever end it.
// The marker of an abort may arrive while the coordinator is being asked. So a guard is obtained
// first:
//
//	StartVerification -> guard     a marker or a batch of the producer arrives:
//	ask the coordinator            the guard is invalid, the append is refused
//	append with the guard
//
// A guard is a number that is used only once, so that the answer for one transaction does not
// permit a batch of a later one.
// Source: VerificationStateEntry, UnifiedLog.maybeStartTransactionVerification.
type guard struct {
	number   uint64
	lowest   int32 // the lowest sequence that began with it
	epoch    int16
	fromZero bool // a producer without batches starts at sequence 0
	since    int64
}

// StartVerification returns the guard for a first batch with sequence first; 0 if the transaction
// is already open and needs none. fromZero is set for transactions of version 2. now is in ms.
func (t *Table) StartVerification(pid int64, epoch int16, first int32, fromZero bool, now int64) (uint64, error) {
	if e := t.entries.status(pid); e != nil {
		if epoch < e.epoch {
			return 0, ErrInvalidProducerEpoch
		}
		if e.open(epoch) {
			return 0, nil
		}
	}
	g := t.guards[pid]
	switch {
	case g == nil:
		// A table that is rebuilt after a truncation must not return the same numbers as the one
		// before.
		t.lastGuard = max(t.lastGuard, uint64(now)<<20) + 1
		g = &guard{number: t.lastGuard, lowest: first, epoch: epoch, fromZero: fromZero}
		if t.guards == nil {
			t.guards = map[int64]*guard{}
		}
		t.guards[pid] = g
	case epoch > g.epoch || (epoch == g.epoch && first < g.lowest):
		g.lowest, g.epoch = first, epoch
	}
	g.since = now
	return g.number, nil
}

// open tells whether a transaction of that epoch has records in this log.
func (e *status) open(epoch int16) bool { return e.txnFirst >= 0 && e.epoch == epoch }

// Ongoing tells whether the producer has an open transaction of that epoch in this log.
func (t *Table) Ongoing(pid int64, epoch int16) bool {
	e := t.entries.status(pid)
	return e != nil && e.open(epoch)
}

// checkGuard decides whether the first batch of a transaction may be appended.
func (u *Update) checkGuard(pid int64, e *entry, epoch int16) error {
	if e.open(epoch) {
		return nil
	}
	if epoch < e.epoch {
		return ErrInvalidProducerEpoch
	}
	if g := u.t.guards[pid]; u.guarded && (g == nil || g.number != u.guard) {
		return ErrInvalidTxnState
	}
	return nil
}

// lowestSequence returns the sequence that must be appended first while a verification is under
// way.
func (u *Update) lowestSequence(pid int64) (seq int32, fromZero bool) {
	if g := u.t.guards[pid]; g != nil {
		return g.lowest, g.fromZero
	}
	return math.MaxInt32, false
}
