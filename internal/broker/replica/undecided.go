// SPDX-License-Identifier: Apache-2.0

package replica

import (
	"errors"
	"math"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/broker/storage"
	"gregor/internal/broker/storage/missing"
	"gregor/internal/protocol/internaltopic"
)

// A transaction is undecided if its marker may have been among offsets that the log lacks (storage/producer/lost_markers.go).
// Its records must pass neither for committed nor for aborted. Until a repair brings the offsets back, or the operator accepts
// their loss, these rules hold:
//
//   - A read with read_committed ends before the transaction. From there up to the loss, such a reader is told to try again.
//     A reader that is past the loss goes on, because no record of the transaction lies ahead of it.
//   - Compaction stays below the transaction. It would otherwise remove records by a guessed outcome.
//   - A tiered log keeps its local segments from the transaction on, because only the local log is searched.
//
// Nothing is held for a loss that the operator cannot accept (TopicConfig.CanAcceptLosses). Such a loss is only reported.
// The coordinators have their own rules for their topics (coord/load.go).
//
// Differs from Kafka, where the producer's next marker decides such a transaction.

var errUndecided = &Error{kerr.KafkaStorageError, errors.New("the marker of a transaction may be lost; see gregor cluster status")}

// undecidedTxns is what a replica knows of its undecided transactions.
type undecidedTxns struct {
	// inRepair has those whose markers another replica may still supply, and lost has the others.
	inRepair, lost []storage.Undecided
}

// findUndecided searches the log only if it has damage, gaps, or losses that are not accepted, and one of them begins above from.
func (p *Partition) findUndecided(log *storage.Log, from int64) (u undecidedTxns, _ error) {
	if internaltopic.Is(p.topic) {
		return u, nil
	}

	// The holes come first, because a repair lists a loss before it removes the hole.
	repairing, err := log.RangesUnderRepair()
	if err != nil {
		return u, err
	}
	lost, err := log.Lost()
	if err != nil {
		return u, err
	}
	// A restore leaves out the transactions whose outcome it cannot prove. Not all of its loss markers say so.
	lost = slices.DeleteFunc(lost, p.config.Load().SkippedByRestore[p.index].Covers)
	p.gapRepair(log).RecallShared()
	for _, gap := range log.Gaps() {
		if p.gapRepair(log).Shared(gap) {
			lost = append(lost, gap)
		} else {
			repairing = append(repairing, p.withoutAccepted([]missing.Range{gap})...)
		}
	}

	losses := append(p.withoutAccepted(lost), repairing...)
	losses = slices.DeleteFunc(losses, func(r missing.Range) bool { return r.First <= log.Start() }) // No record precedes these.
	if !slices.ContainsFunc(losses, func(r missing.Range) bool { return r.First > from }) {
		return u, nil
	}
	found, err := log.UndecidedIn(missing.NewSet(losses))
	for _, x := range found {
		if slices.ContainsFunc(repairing, x.Loss.Overlaps) {
			u.inRepair = append(u.inRepair, x)
		} else {
			u.lost = append(u.lost, x)
		}
	}
	return u, err
}

// heldFrom returns the first offset of the undecided transactions that hold a reader at from, or math.MaxInt64.
func (p *Partition) heldFrom(log *storage.Log, from int64) (int64, error) {
	if err := p.findGaps(log, from); err != nil {
		return 0, err
	}
	u, err := p.findUndecided(log, from)
	holding := u.inRepair
	if p.config.Load().CanAcceptLosses {
		holding = append(holding, u.lost...)
	}

	first := int64(math.MaxInt64)
	for _, x := range holding {
		if from < x.Loss.First {
			first = min(first, x.First)
		}
	}
	return first, err
}

// DecidedBelow returns the offset from which compaction and local retention must leave the log alone, or math.MaxInt64.
func (p *Partition) DecidedBelow() int64 {
	log := p.log.Load()
	if log == nil || log.Start() == log.End() {
		return math.MaxInt64
	}
	if log.Dir().Unresponsive() { // The caller also serves other disks.
		return 0
	}
	first, err := p.heldFrom(log, log.Start())
	if err != nil {
		return 0 // The next round asks again.
	}
	return first
}

// readCommitted is read for a reader with read_committed.
//
// A consumer drops a producer's records from the start of an aborted transaction up to its marker, or up to the end of the
// response. If the transaction index still lists a transaction whose marker is lost, the consumer would also drop the committed
// records that follow. So one response never has both the entry and batches from beyond the loss.
func (p *Partition) readCommitted(r ReadRequest) (Read, error) {
	res, err := p.read(r, math.MaxInt64)
	log := p.log.Load()
	if err != nil || len(res.Aborted) == 0 || log == nil {
		return res, err
	}
	lost, _ := log.LostFrom(r.From) // The read has loaded the list.

	for _, loss := range lost {
		endsInLoss := func(t storage.AbortedTxn) bool { return loss.First <= t.LastOffset && t.LastOffset < loss.Next }
		switch {
		case res.Slice.Next <= loss.First || !slices.ContainsFunc(res.Aborted, endsInLoss):
		case res.Slice.First >= loss.First:
			res.Aborted = slices.DeleteFunc(slices.Clone(res.Aborted), endsInLoss)
		default:
			releaseSlice(res.Slice)
			r.From, r.LastFetchedEpoch = max(r.From, res.Slice.First), NoEpoch
			if res, err = p.read(r, loss.First); err != nil {
				return res, err
			}
		}
	}
	return res, nil
}

// describeUndecided adds the undecided transactions to d.
func (p *Partition) describeUndecided(log *storage.Log, d *Damage) {
	if len(d.Lost)+len(d.Gaps) == 0 || log.Dir().Unresponsive() {
		return
	}

	u, _ := p.findUndecided(log, 0) // The log reports damage and failures of its disk by itself.
	var offsets []missing.Range
	for _, x := range u.lost {
		offsets = append(offsets, missing.Between(max(x.First, p.startOf(log)), x.Loss.First))
	}
	d.Undecided = missing.NewSet(offsets)
	d.Holds = len(offsets) > 0 && p.config.Load().CanAcceptLosses
}
