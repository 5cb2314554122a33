// SPDX-License-Identifier: Apache-2.0

// Package txn is the transaction coordinator of one partition of __transaction_state: the
// transactional ids that hash to it, with their producer ids, epochs and transactions. It
// decides which markers to write (Order), and is notified when they are written (Complete).
// Package markers writes them.
//
// It is pure: no clocks, locks, goroutines, network or randomness. Package coord's runtime
// calls it from one loop, passes the time as an argument, and executes its decisions.
//
// # States
//
//	             AddPartitions          EndTxn, time-out, fencing
//	   Empty -------------------> Ongoing --------------+-------------+
//	     ^  ^                      ^   ^                v             v
//	Init |  +-- InitProducerId --+ |   |          PrepareCommit  PrepareAbort
//	     |                       | |   |                |  markers    |
//	     +-- (expired: deleted) -CompleteCommit <-------+             |
//	                             CompleteAbort  <---------------------+
//
// A Prepare record is the final decision on a transaction. A new coordinator keeps it, and
// writes the markers again under its own epoch (the leader epoch of this partition).
//
// # Fencing
//
// A request must have the current producer id and epoch of the transactional id. Each
// InitProducerId raises the epoch, and from transaction version 2 on, so does the end of each
// transaction (KIP-890): a marker has a higher epoch than the records before it, so late
// records cannot become part of the next transaction. When the highest epoch is reached, the
// transactional id gets a new producer id.
//
// # Differs from Kafka
//
// There are no pending transitions. A decision is appended and replayed before the next request
// is processed, and all replies wait for the commit in order. So a request during the write of
// another is processed, where Kafka returns CONCURRENT_TRANSACTIONS. While markers are being
// written it returns that error too.
package txn

import (
	"iter"
	"maps"
	"slices"
	"time"

	"gregor/internal/base/steady"
	"gregor/internal/broker/coord"
	"gregor/internal/broker/coord/timerqueue"
)

// Config contains the broker's settings for transactions.
type Config struct {
	MaxTimeout      time.Duration // transaction.max.timeout.ms
	Expiration      time.Duration // transactional.id.expiration.ms
	ExpirationCheck time.Duration // transaction.remove.expired.transaction.cleanup.interval.ms
	// Level is the finalised transaction.version at the start; see SetLevel.
	Level int16
	// Clock stamps the changes of transactional ids, and expires the ids.
	Clock *steady.Clock
}

// Order is the effect of a decision: the request to write a marker to each partition of the
// transaction. Complete is called with it when all are written.
type Order struct {
	ID         string
	Producer   int64
	Epoch      int16
	Commit     bool
	Version    int16 // transaction version, for the marker's checks
	Partitions []Partition
	Decided    int64 // ms

	decision *decision
}

// decision identifies the decision of an Order. Producer, epoch and outcome are not sufficient,
// because they can be equal for several transactions of a client below version 2.
type decision struct{ _ byte }

// Shard contains the transactional ids of one partition. Its loop owns it.
type Shard struct {
	cfg    *Config
	level  int16
	ids    map[string]*entry
	queue  []change
	timers timerqueue.Queue[*entry]
	expire time.Time // of the next search for expired ids
	hold   *hold     // of commits; nil: none
}

// entry is one transactional id: its latest written and its latest committed state; nil is none.
type entry struct {
	id                 string
	written, committed *Txn
	queued             int // changes of it that are not committed yet
	parked             []parked
	decision           *decision // of the last Order
	inDoubt            bool      // its newest record may be lost
	renew              bool      // epochs may be lost: InitProducerId returns a new producer id
	timer              time.Time // the earliest of its timers; zero: none
}

// Name and Timer implement timerqueue.Item.
func (e *entry) Name() string { return e.id }

// Timer is the time of the next timeout or end of a wait.
func (e *entry) Timer() *time.Time { return &e.timer }

// parked is an Add that waits for the end of the previous transaction.
type parked struct {
	to    coord.Ticket
	add   Add
	until time.Time
}

// change is a state that becomes the committed one when the record at offset at is committed.
type change struct {
	at    int64
	entry *entry
	txn   *Txn
}

// New makes an empty shard.
func New(cfg *Config) *Shard {
	return &Shard{cfg: cfg, level: cfg.Level, ids: map[string]*entry{}}
}

// SetLevel sets the finalised transaction.version.
func (s *Shard) SetLevel(level int16) { s.level = level }

// --- Records

// Replay applies the record at offset.
func (s *Shard) Replay(offset int64, r coord.Record) error {
	id, ok, err := readKey(r.Key)
	if !ok || err != nil {
		return err
	}
	var t *Txn
	if r.Value != nil {
		if t, err = readValue(id, r.Value); err != nil {
			if e := s.ids[id]; e != nil {
				e.inDoubt = true
			}
			return err
		}
	}
	e := s.ids[id]
	if e == nil {
		if t == nil {
			return nil
		}
		e = &entry{id: id}
		s.ids[id] = e
	}
	e.renew = e.renew && t != nil && e.written != nil && t.Producer == e.written.Producer
	e.written, e.inDoubt = t, false
	e.queued++
	s.queue = append(s.queue, change{offset, e, t})
	s.setTimer(e)
	return nil
}

// NoOp deletes the transactional id "", which no client can have.
func (s *Shard) NoOp() coord.Record { return coord.Record{Key: key("")} }

// Committed advances the committed states to upTo.
func (s *Shard) Committed(upTo int64) {
	n := 0
	for n < len(s.queue) && s.queue[n].at < upTo {
		c := s.queue[n]
		s.queue[n] = change{}
		n++
		c.entry.queued--
		c.entry.committed = c.txn
		if c.entry.written == nil && c.entry.committed == nil && c.entry.queued == 0 && len(c.entry.parked) == 0 {
			delete(s.ids, c.entry.id)
		}
	}
	s.queue = s.queue[n:]
	if len(s.queue) == 0 {
		s.queue = nil
	}
}

func (s *Shard) written(id string) *Txn {
	if e := s.ids[id]; e != nil {
		return e.written
	}
	return nil
}

// --- Timers

// setTimer sets the timer of an id whose state changed. It never sets a later time, because
// firing too early is harmless.
func (s *Shard) setTimer(e *entry) {
	var at time.Time
	if e.written != nil {
		if ms := e.written.expires(); ms >= 0 {
			// As in Kafka, more than the timeout must have passed.
			at = time.UnixMilli(ms + 1)
		}
	}
	for i := range e.parked {
		if u := e.parked[i].until; at.IsZero() || u.Before(at) {
			at = u
		}
	}
	s.timers.Set(e, at)
}

// Next is when Tick is to be called.
func (s *Shard) Next() time.Time {
	next := s.expire
	for _, at := range [...]time.Time{s.timers.Next(), s.hold.expiry()} {
		if !at.IsZero() && (next.IsZero() || at.Before(next)) {
			next = at
		}
	}
	return next
}

// Tick ends a hold, aborts transactions that have timed out, ends waits, or deletes expired ids.
func (s *Shard) Tick(now time.Time) coord.Result {
	if at := s.hold.expiry(); !at.IsZero() && !at.After(now) {
		return coord.Result{Answers: s.hold.end()}
	}
	var r coord.Result
	ticked := false
	for e, ok := s.timers.Due(now); ok; e, ok = s.timers.Due(now) {
		ticked = true
		s.endWaits(&r, e, now)
		if e.inDoubt {
			s.timers.Set(e, now.Add(retryTimeOut))
			continue
		}
		if t := e.written; t != nil && t.expires() >= 0 && t.expires() < now.UnixMilli() {
			s.timeOut(&r, t, now)
			// If the write fails it is retried. Only one transaction is aborted at a time:
			// if several were in one result, a failure could write some of them without
			// requesting their markers.
			s.timers.Set(e, now.Add(retryTimeOut))
			return r
		}
		s.setTimer(e)
	}
	if !ticked && !s.expire.IsZero() && !s.expire.After(now) {
		s.expireIDs(&r, now)
	}
	return r
}

// retryTimeOut is the pause before a timeout whose write failed is processed again.
const retryTimeOut = time.Second

// atOnce bounds the records of one Tick, so that the expiry of very many ids does not block the
// loop.
const atOnce = 10_000

// timeOut aborts t and fences its producer.
func (s *Shard) timeOut(r *coord.Result, t *Txn, now time.Time) {
	n := s.fence(t, now.UnixMilli())
	r.Records = append(r.Records, record(n))
	r.Effects = append(r.Effects, s.order(n))
	r.Notes = append(r.Notes, coord.Note{Text: "transaction aborted", Subject: t.ID, Reason: "it took longer than its time-out"})
}

// stamp returns the time of a change that may be the last one of its transactional id. The id expires from that time.
func (s *Shard) stamp(now time.Time) int64 { return s.cfg.Clock.Stamp(now).UnixMilli() }

func (s *Shard) expireIDs(r *coord.Result, now time.Time) {
	r.Divisible = true
	s.expire = now.Add(s.cfg.ExpirationCheck)
	idleSince := s.cfg.Clock.Read(now).UnixMilli() - s.cfg.Expiration.Milliseconds()

	for _, id := range s.sorted() {
		t := s.ids[id].written
		if t == nil || s.ids[id].inDoubt || !t.State.ended() || t.Updated > idleSince {
			continue
		}
		if len(r.Records) >= atOnce {
			// Continue when these are committed. After an error, wait for the next check.
			r.OnCommitted = func(now time.Time, _ bool, err error) coord.Result {
				if err == nil {
					s.expire = now
				}
				return coord.Result{}
			}
			return
		}
		r.Records = append(r.Records, coord.Record{Key: key(id)})
	}
}

// Loaded starts the timers, and requests the markers of transactions that the previous
// coordinator decided.
func (s *Shard) Loaded(now time.Time) coord.Result {
	var r coord.Result
	for _, id := range s.sorted() {
		e := s.ids[id]
		if t := e.written; t != nil && t.State.preparing() && !e.inDoubt {
			r.Effects = append(r.Effects, s.order(t))
		}
	}
	s.expire = now.Add(s.cfg.ExpirationCheck)
	return r
}

func (s *Shard) sorted() []string { return slices.Sorted(maps.Keys(s.ids)) }

// order makes the Order for the decision t.
func (s *Shard) order(t *Txn) Order {
	e := s.ids[t.ID]
	e.decision = &decision{}
	return Order{
		ID: t.ID, Producer: t.Producer, Epoch: t.Epoch, Commit: t.State == PrepareCommit,
		Version: t.Version, Partitions: t.Partitions, Decided: t.Updated, decision: e.decision,
	}
}

// Keys yields the committed transactional ids, in any order.
func (s *Shard) Keys() iter.Seq[string] {
	return func(yield func(string) bool) {
		for id, e := range s.ids {
			if e.committed != nil && !yield(id) {
				return
			}
		}
	}
}
