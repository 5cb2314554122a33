// SPDX-License-Identifier: Apache-2.0

package txn

import (
	"cmp"
	"math"
	"slices"
)

// State is the state of a transactional id's transaction. The numbers are those in Kafka's
// records.
type State int8

// The states, and what leads to them:
//
//	Empty              InitProducerId
//	Ongoing            the first partition or group of a transaction
//	PrepareCommit      EndTxn; the markers are being written
//	PrepareAbort       EndTxn, a timeout, or a new instance of the producer
//	CompleteCommit     all markers are written
//	CompleteAbort      all markers are written
//	Dead               the id has expired; stored as a tombstone
//	PrepareEpochFence  never used, but a valid name in Kafka's filters
const (
	Empty State = iota
	Ongoing
	PrepareCommit
	PrepareAbort
	CompleteCommit
	CompleteAbort
	Dead
	PrepareEpochFence
)

var stateNames = [...]string{
	"Empty", "Ongoing", "PrepareCommit", "PrepareAbort", "CompleteCommit", "CompleteAbort", "Dead", "PrepareEpochFence",
}

func (s State) String() string {
	if s < 0 || int(s) >= len(stateNames) {
		return "Unknown"
	}
	return stateNames[s]
}

// ParseState is the state with a name; false: there is none.
func ParseState(name string) (State, bool) {
	i := slices.Index(stateNames[:], name)
	return State(i), i >= 0
}

// ended tells whether there is no unfinished transaction.
func (s State) ended() bool { return s == Empty || s == CompleteCommit || s == CompleteAbort }

func (s State) preparing() bool { return s == PrepareCommit || s == PrepareAbort }

// NoProducer and NoEpoch mean that there is none.
const (
	NoProducer int64 = -1
	NoEpoch    int16 = -1
)

// lastEpoch is the highest epoch that a producer gets. The next one is reserved for Fencing.
const lastEpoch int16 = math.MaxInt16 - 1

func exhausted(epoch int16) bool { return epoch >= lastEpoch }

// Partition names a partition in a transaction.
type Partition struct {
	Topic     string
	Partition int32
}

func compare(a, b Partition) int {
	if c := cmp.Compare(a.Topic, b.Topic); c != 0 {
		return c
	}
	return cmp.Compare(a.Partition, b.Partition)
}

// Txn is the state of a transactional id. Values are immutable once they are in a shard.
type Txn struct {
	ID string
	// Producer is the current producer id. Prev is that before the last change, usually the
	// same. Next is the new one of the client while the last transaction of an exhausted
	// producer id is ending.
	Producer, Prev, Next int64
	// Epoch is the producer's. LastEpoch is the previous one, which a client may have that
	// repeats its InitProducerId.
	Epoch, LastEpoch int16
	TimeoutMillis    int32
	State            State
	Partitions       []Partition // sorted
	Started, Updated int64       // ms; Started is -1 when nothing is open
	// Version is the transaction version of the client's last request: from 2 on the end of a
	// transaction raises the epoch.
	Version int16
}

// expires is when an open transaction is aborted; ms, -1 for never.
func (t *Txn) expires() int64 {
	if t.State != Ongoing || t.TimeoutMillis == math.MaxInt32 {
		return -1
	}
	return t.Started + int64(t.TimeoutMillis)
}

func (t *Txn) has(p Partition) bool {
	_, ok := slices.BinarySearchFunc(t.Partitions, p, compare)
	return ok
}

// with returns t's partitions and those of more.
func (t *Txn) with(more []Partition) []Partition {
	ps := make([]Partition, 0, len(t.Partitions)+len(more))
	ps = append(append(ps, t.Partitions...), more...)
	slices.SortFunc(ps, compare)
	return slices.Compact(ps)
}

// step returns a copy of t in another state.
func (t *Txn) step(to State, now int64) *Txn {
	n := *t
	n.Prev, n.State, n.Updated = t.Producer, to, now
	return &n
}

// prepared returns the decision to end t. Version 2 raises the epoch, so that late records of
// this transaction can be told from those of the next one. next is the new producer id if the
// epoch cannot be raised again.
// Source: TransactionMetadata.prepareAbortOrCommit.
func (t *Txn) prepared(to State, version int16, next, now int64) *Txn {
	n := t.step(to, now)
	if version >= 2 {
		n.Epoch, n.LastEpoch = t.Epoch+1, t.Epoch
	}
	if t.State != Ongoing { // an empty transaction is aborted
		n.Started = now
	}
	n.Next, n.Version = next, version
	return n
}

// completed returns t after its markers are written.
// Source: TransactionMetadata.prepareComplete.
func (t *Txn) completed(now int64) *Txn {
	to := CompleteAbort
	if t.State == PrepareCommit {
		to = CompleteCommit
	}
	n := t.step(to, now)
	n.Partitions, n.Next = nil, NoProducer
	if t.Version >= 2 && t.Next != NoProducer {
		n.Producer, n.Epoch = t.Next, 0 // LastEpoch remains the client's last epoch
	}
	return n
}
