// SPDX-License-Identifier: Apache-2.0

package txn

import (
	"math"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/broker/coord"
)

// Each record holds the whole state of a transactional id, so a later record makes up for lost
// ones before it. If no record follows, the remaining state may be an old one, and the id is in
// doubt. Using that state could have these results:
//
//	remaining       possibly lost          result
//	Ongoing         more partitions        the client commits, and those partitions never
//	                                       get a marker: a partial commit
//	Ongoing         the decision           the timeout aborts partitions, while others have
//	                                       a commit marker: a partial commit
//	Complete, ...   the next transaction   it never ends, and blocks consumers that read
//	                                       committed records in its partitions
//	any             a higher epoch         a second producer gets the same epoch, and the
//	                                       first is not fenced
//
// So an id in doubt is not used: its clients get a retriable error, it does not time out, and no
// markers are written. Package indoubt gets the producer's state from the partitions. Resolve
// ends the open transaction: as committed if a partition has a commit marker of it, otherwise as
// aborted. This cannot result in a partial commit: the first marker is written immediately after
// the decision, so if no partition has one, the commit was not carried out anywhere.
//
// The producer is then fenced by the epoch Fencing. But if no partition contradicts the record,
// that is used, and the producer continues: no partition has a later epoch, or a transaction that
// is not in the record. Only an InitProducerId whose producer has written nothing may still be
// lost; that producer is fenced, and has to call it again. In both cases the next InitProducerId
// returns a new producer id, in case epochs were lost.
//
// If all records of an id are lost, the next InitProducerId creates it again, and package indoubt
// aborts its open transaction as one that no coordinator knows.

// Fencing is higher than any epoch that producers get.
const Fencing int16 = math.MaxInt16

// Lost marks all ids as in doubt. A later record of an id removes the mark.
func (s *Shard) Lost(int64, int64) {
	for _, e := range s.ids {
		e.inDoubt = true
	}
}

// checkInDoubt returns a retriable error for an id in doubt.
func (s *Shard) checkInDoubt(id string) error {
	if e := s.ids[id]; e != nil && e.inDoubt {
		return kerr.CoordinatorLoadInProgress
	}
	return nil
}

// InDoubt returns the last known states of the ids in doubt.
func (s *Shard) InDoubt() []*Txn {
	var all []*Txn
	for _, id := range s.sorted() {
		if e := s.ids[id]; e.inDoubt && e.written != nil {
			all = append(all, e.written)
		}
	}
	return all
}

// Found is the state of the producer of an id in doubt in the partitions.
type Found struct {
	Open      []Partition // with an open transaction
	Committed bool        // whether that is to be committed
	Epoch     int16       // the highest in any partition; NoEpoch: the producer is unknown
}

// agrees tells whether the partitions do not contradict the record t.
func (f *Found) agrees(t *Txn) bool {
	if t.State != Ongoing && len(f.Open) > 0 {
		return false
	}
	return f.Epoch <= t.Epoch && !slices.ContainsFunc(f.Open, func(p Partition) bool { return !t.has(p) })
}

// Resolve resolves an id in doubt. It replies with true when its records are committed.
func (s *Shard) Resolve(now time.Time, id string, found Found) coord.Result {
	e := s.ids[id]
	if e == nil || !e.inDoubt || e.written == nil {
		return coord.Result{Reply: true}
	}
	t, ms := e.written, s.stamp(now)
	if found.agrees(t) {
		e.inDoubt, e.renew = false, true
		s.setTimer(e)
		if t.State.preparing() { // all markers are written
			return coord.Result{Records: []coord.Record{record(t.completed(ms))}, Reply: true}
		}
		return coord.Result{Reply: true}
	}
	n := t.step(CompleteAbort, ms)
	n.Epoch, n.LastEpoch, n.Next, n.Version, n.Partitions = Fencing, NoEpoch, NoProducer, 2, nil
	r := coord.Result{Reply: true, Notes: []coord.Note{{Text: "producer fenced", Subject: id, Reason: "records of its transactional id are lost"}}}
	if len(found.Open) > 0 {
		n.State = outcome(found.Committed)
		n.Partitions = (&Txn{}).with(found.Open)
		n.Started = max(n.Started, 0)
		r.Effects = []coord.Effect{s.order(n)}
	}
	r.Records = []coord.Record{record(n)}
	return r
}
