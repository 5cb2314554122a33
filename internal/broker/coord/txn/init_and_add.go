// SPDX-License-Identifier: Apache-2.0

package txn

import (
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/broker/coord"
)

// ErrNeedProducer means that the call is to be repeated with a new producer id in NewProducer,
// because a shard cannot allocate one.
var ErrNeedProducer = errors.New("transaction: a new producer id is needed")

// Init is an InitProducerId with a transactional id.
type Init struct {
	ID            string
	TimeoutMillis int32
	// Expected is the client's present producer id and epoch (KIP-360); nil: none.
	Expected *coord.Producer
	// NewProducer is a new producer id, used only if one is needed; NoProducer: see
	// ErrNeedProducer.
	NewProducer int64
}

// Initialised is the reply to Init: the producer, or an error that is returned after a commit.
type Initialised struct {
	Producer coord.Producer
	Err      error
}

// Init returns the transactional id's producer with a higher epoch, which fences earlier
// instances of it. If a transaction is open, it is aborted, and the caller gets a retriable
// error.
// Source: TransactionCoordinator.prepareInitProducerIdTransit.
func (s *Shard) Init(now time.Time, in Init) coord.Result {
	if in.TimeoutMillis <= 0 || time.Duration(in.TimeoutMillis)*time.Millisecond > s.cfg.MaxTimeout {
		return coord.Result{Err: kerr.InvalidTransactionTimeout}
	}
	if err := s.checkInDoubt(in.ID); err != nil {
		return coord.Result{Err: err}
	}

	ms := s.stamp(now)
	t := s.written(in.ID)
	if t == nil {
		if in.NewProducer == NoProducer {
			return coord.Result{Err: ErrNeedProducer}
		}
		// The producer id is new, so epoch 0 is correct whatever the caller expects.
		return initialised(&Txn{
			ID: in.ID, Producer: in.NewProducer, Prev: in.NewProducer, Next: NoProducer, LastEpoch: NoEpoch,
			TimeoutMillis: in.TimeoutMillis, Started: -1, Updated: ms,
		})
	}

	if t.State.preparing() {
		return coord.Result{Err: kerr.ConcurrentTransactions}
	}
	if x := in.Expected; x != nil && x.ID != t.Producer && (x.ID != t.Prev || !exhausted(x.Epoch)) {
		return coord.Result{Err: kerr.ProducerFenced}
	}
	if t.State == Ongoing {
		// No producer gets the epoch of the abort: the caller retries and gets the next one.
		n := s.fence(t, ms)
		return coord.Result{
			Records: []coord.Record{record(n)}, Effects: []coord.Effect{s.order(n)},
			Reply: Initialised{Err: kerr.ConcurrentTransactions},
			Notes: []coord.Note{{Text: "transaction aborted", Subject: t.ID, Reason: "its producer was initialised again"}},
		}
	}

	n := t.step(Empty, ms)
	n.TimeoutMillis, n.Partitions, n.Started, n.Next = in.TimeoutMillis, nil, -1, NoProducer
	x := in.Expected
	last := x != nil && x.Epoch == t.LastEpoch && (x.ID == t.Producer || x.ID == t.Prev) && x.Epoch != t.Epoch
	switch {
	case last && t.Epoch <= lastEpoch && !s.ids[in.ID].renew:
		// The client repeats a call whose response was lost. There was no call of another
		// client in between, because that would have cleared LastEpoch.
		n.Prev = t.Prev
	case x != nil && x.Epoch != t.Epoch && !last:
		return coord.Result{Err: kerr.ProducerFenced}
	case exhausted(t.Epoch) || s.ids[in.ID].renew:
		if in.NewProducer == NoProducer {
			return coord.Result{Err: ErrNeedProducer}
		}
		n.Producer, n.Epoch, n.LastEpoch = in.NewProducer, 0, NoEpoch
		if x != nil {
			n.LastEpoch = x.Epoch
		}
	default:
		n.Epoch, n.LastEpoch = t.Epoch+1, NoEpoch
		if x != nil {
			n.LastEpoch = t.Epoch
		}
	}
	return initialised(n)
}

func initialised(t *Txn) coord.Result {
	return coord.Result{
		Records: []coord.Record{record(t)},
		Reply:   Initialised{Producer: coord.Producer{ID: t.Producer, Epoch: t.Epoch}},
	}
}

// fence is the decision to abort the open transaction t without a request of its producer. It
// raises the epoch in every version, so that the producer is fenced.
func (s *Shard) fence(t *Txn, now int64) *Txn {
	n := t.prepared(PrepareAbort, s.level, NoProducer, now)
	if s.level < 2 {
		n.Epoch, n.LastEpoch, n.Version = t.Epoch+1, NoEpoch, 0
	}
	return n
}

// Add is a request to add partitions to a transaction, which opens it if necessary.
type Add struct {
	ID         string
	Producer   coord.Producer
	Partitions []Partition
	Version    int16 // the client's transaction version
	// Wait is how long the call may wait for the markers of the previous transaction.
	Wait time.Duration
}

// Added is the reply to Add; Err is nil or CONCURRENT_TRANSACTIONS after a wait.
type Added struct{ Err error }

// Add opens a transaction or adds partitions to it.
// Source: TransactionCoordinator.handleAddPartitionsToTransaction.
func (s *Shard) Add(now time.Time, to coord.Ticket, add Add) coord.Result {
	if err := s.checkInDoubt(add.ID); err != nil {
		return coord.Result{Err: err}
	}
	t := s.written(add.ID)
	n, err := added(t, add, now.UnixMilli())
	switch {
	case errors.Is(err, kerr.ConcurrentTransactions) && add.Wait > 0 && to != 0:
		e := s.ids[add.ID]
		e.parked = append(e.parked, parked{to, add, now.Add(add.Wait)})
		s.setTimer(e)
		return coord.Result{}
	case err != nil:
		return coord.Result{Err: err}
	case n == t: // the reply waits until t is committed
		return coord.Result{Reply: Added{}}
	}
	return coord.Result{Records: []coord.Record{record(n)}, Reply: Added{}}
}

// check compares a request's producer with that of t. No client has an epoch above lastEpoch.
func check(t *Txn, p coord.Producer) error {
	switch {
	case t == nil || t.Producer != p.ID:
		return kerr.InvalidProducerIDMapping
	case t.Epoch != p.Epoch || p.Epoch > lastEpoch:
		return kerr.ProducerFenced
	}
	return nil
}

// added returns t with the partitions of add, or t itself if it has them. While the previous
// transaction is ending it returns CONCURRENT_TRANSACTIONS without checking the producer,
// because the client may have the producer id and epoch that are valid afterwards.
func added(t *Txn, add Add, now int64) (*Txn, error) {
	if t != nil && t.State.preparing() {
		return nil, kerr.ConcurrentTransactions
	}
	if err := check(t, add.Producer); err != nil {
		return nil, err
	}
	more := t.State != Ongoing
	for _, p := range add.Partitions {
		more = more || !t.has(p)
	}
	if !more {
		return t, nil
	}
	n := t.step(Ongoing, now)
	if t.State != Ongoing {
		n.Started = now
	}
	n.Partitions, n.Version = t.with(add.Partitions), add.Version
	return n, nil
}

// resume writes the completion of a transaction, and executes the calls of Add that waited for it.
// They result in one further record, which shares the completion's commit. That is safe, because the
// log keeps the order of the two records, and the calls are answered only when both are committed.
func resume(e *entry, completed *Txn, now time.Time) coord.Result {
	// The completion is valid alone, and must be written even if the next record is too large.
	r := coord.Result{Records: []coord.Record{record(completed)}, Divisible: true}
	if len(e.parked) == 0 {
		return r
	}

	t := completed
	var answers []coord.Answer
	for _, p := range e.parked {
		n, err := added(t, p.add, now.UnixMilli())
		if err == nil {
			t = n
		}
		answers = append(answers, coord.Answer{To: p.to, Reply: Added{Err: err}})
	}
	e.parked = nil
	if t != completed {
		r.Records = append(r.Records, record(t))
	}

	r.OnCommitted = func(_ time.Time, written bool, err error) coord.Result {
		if !written { // The previous transaction may still be ending, so the clients ask again.
			err = kerr.ConcurrentTransactions
		}
		if err != nil {
			for i := range answers {
				answers[i].Reply = Added{Err: coord.ClientError(err)}
			}
		}
		return coord.Result{Answers: answers}
	}
	return r
}

// endWaits answers the calls of Add whose Wait is over.
func (s *Shard) endWaits(r *coord.Result, e *entry, now time.Time) {
	var left []parked
	for _, p := range e.parked {
		if p.until.After(now) {
			left = append(left, p)
			continue
		}
		r.Answers = append(r.Answers, coord.Answer{To: p.to, Reply: Added{Err: kerr.ConcurrentTransactions}})
	}
	e.parked = left
}

// Verify checks whether partitions belong to the producer's open transaction. The reply is a
// []error with nil or TRANSACTION_ABORTABLE for each, and waits until the state is committed.
// Source: TransactionCoordinator.handleVerifyPartitionsInTransaction.
func (s *Shard) Verify(id string, p coord.Producer, partitions []Partition) coord.Result {
	if err := s.checkInDoubt(id); err != nil {
		return coord.Result{Err: err}
	}
	t := s.written(id)
	if err := check(t, p); err != nil {
		return coord.Result{Err: err}
	}
	if t.State.preparing() {
		return coord.Result{Err: kerr.ConcurrentTransactions}
	}
	errs := make([]error, len(partitions))
	for i, p := range partitions {
		if !t.has(p) {
			errs[i] = kerr.TransactionAbortable
		}
	}
	return coord.Result{Reply: errs}
}
