// SPDX-License-Identifier: Apache-2.0

package share

import (
	"cmp"
	"math"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/broker/coord"
	"gregor/internal/protocol/apierror"
)

// Kind is the kind of an operation. Each has a request of its own (request.go, serve.go).
type Kind int8

// The kinds of operations, with the fields of State that they use.
const (
	Initialize Kind = iota // StateEpoch, Start: creates or resets the state
	Read                   // LeaderEpoch: returns the state, and fences earlier leaders
	Write                  // all fields
	Delete                 // none
	Summarize              // none: returns the state without batches
)

// MaxBatches bounds the batches of a share partition, so that its snapshot fits in a record of 1 MB.
const MaxBatches = 50_000

// Op is an operation on one share partition.
type Op struct {
	Kind Kind
	Key  Key
	State
}

// Outcome is the result of an operation.
type Outcome struct {
	State
	Err error
}

// Do decides an operation, and answers with a State.
func (s *Shard) Do(now time.Time, op Op) coord.Result {
	e := s.entries[op.Key]
	if err := cmp.Or(op.validate(), s.check(op, e)); err != nil {
		return coord.Result{Err: err}
	}
	r := coord.Result{Reply: State{Start: -1, Complete: -1}}
	switch {
	case op.Kind == Initialize:
		r.Records = initialize(now, op, e)
	case op.Kind == Read && e == nil:
		// Differs from Kafka: the state may have been among lost records. The partition is
		// delivered again from its beginning, rather than never again.
		fresh := State{LeaderEpoch: op.LeaderEpoch}
		r.Records, r.Reply = snapshot(now, op.Key, 0, fresh), fresh
		r.Notes = []coord.Note{{Text: "share partition starts again at its first record", Subject: op.Key.String(), Reason: "its state may have been lost"}}
	case e == nil:
	case op.Kind == Read:
		if op.LeaderEpoch > e.LeaderEpoch {
			r.Records = s.update(now, op.Key, e, State{LeaderEpoch: op.LeaderEpoch, Start: e.Start, Complete: e.Complete})
		}
		r.Reply = State{
			StateEpoch: e.StateEpoch, LeaderEpoch: op.LeaderEpoch, Start: e.Start, Complete: -1, Batches: slices.Clone(e.Batches),
		}
	case op.Kind == Write:
		r.Records, r.Err = s.write(now, op, e)
	case op.Kind == Delete:
		r.Records = []coord.Record{tombstone(op.Key)}
	default:
		r.Reply = State{StateEpoch: e.StateEpoch, LeaderEpoch: max(e.LeaderEpoch, 0), Start: e.Start, Complete: e.Complete}
	}
	return r
}

func (op Op) validate() error {
	var why string
	switch {
	case op.Key.Group == "" || len(op.Key.Group) > math.MaxInt16:
		why = "The group id must have 1 to 32767 bytes."
	case op.Key.Partition < 0:
		why = "The partition id cannot be a negative number."
	case op.LeaderEpoch < 0:
		why = "The leader epoch cannot be a negative number."
	case op.StateEpoch < 0:
		why = "The state epoch cannot be a negative number."
	case op.Start < -1 || slices.ContainsFunc(op.Batches, Batch.invalid):
		why = "An offset is out of range." // Differs from Kafka, which stores any offsets.
	case len(op.Batches) > MaxBatches:
		return errTooManyBatches
	default:
		return nil
	}
	return apierror.New(kerr.InvalidRequest, "%s", why)
}

var errTooManyBatches = apierror.New(kerr.InvalidRequest, "A share partition may have at most %d state batches.", MaxBatches)

// check compares an operation with the state, which may be nil, and with the metadata.
func (s *Shard) check(op Op, e *entry) error {
	switch {
	case e == nil && op.Kind == Write:
		return apierror.New(kerr.InvalidRequest, "Write operation on uninitialized share partition not allowed.")
	case e == nil && op.Kind == Read && !s.incomplete:
		return apierror.New(kerr.InvalidRequest, "Read operation on uninitialized share partition not allowed.")
	case e != nil && (op.Kind == Read || op.Kind == Write) && op.LeaderEpoch < e.LeaderEpoch:
		return kerr.FencedLeaderEpoch
	case e != nil && (op.Kind == Initialize || op.Kind == Write) && op.StateEpoch < e.StateEpoch:
		return kerr.FencedStateEpoch
	case !op.Key.ExistsIn(s.image):
		return kerr.UnknownTopicOrPartition
	}
	return nil
}

func initialize(now time.Time, op Op, e *entry) []coord.Record {
	fresh := State{StateEpoch: op.StateEpoch, LeaderEpoch: -1, Start: op.Start}
	if op.Start == -1 {
		fresh.Complete = -1
	}
	switch {
	case e == nil:
		return snapshot(now, op.Key, 0, fresh)
	case e.StateEpoch == op.StateEpoch && e.LeaderEpoch >= 0:
		// Differs from Kafka, which resets a state that is in use. This is a late duplicate, because
		// every reset has a new epoch here, and it could make the group skip records.
		return nil
	}
	return snapshot(now, op.Key, e.SnapshotEpoch+1, fresh)
}

// write changes neither of the epochs (KAFKA-19456), and never lowers the start offset.
func (s *Shard) write(now time.Time, op Op, e *entry) ([]coord.Record, error) {
	change := State{LeaderEpoch: e.LeaderEpoch, Start: max(op.Start, e.Start), Complete: op.Complete}
	if op.Start == e.Start || op.Start == -1 {
		change.Complete = max(op.Complete, e.Complete)
	} else if op.Start < e.Start {
		change.Complete = e.Complete
	}
	change.Batches = merge(nil, ascending(op.Batches), change.Start)
	mayExceed := 2*(len(e.Batches)+len(change.Batches)) > MaxBatches
	if mayExceed && len(merge(e.Batches, change.Batches, change.Start)) > MaxBatches {
		return nil, errTooManyBatches
	}
	return s.update(now, op.Key, e, change), nil
}

// update returns the record of a change: an update, or a snapshot if there have been enough of them.
func (s *Shard) update(now time.Time, k Key, e *entry, change State) []coord.Record {
	if e.updates < s.cfg.UpdatesPerSnapshot {
		return []coord.Record{Record{TypeUpdate, k, &Value{State: change, SnapshotEpoch: e.SnapshotEpoch}}.Encode()}
	}
	change.StateEpoch, change.Batches = e.StateEpoch, merge(e.Batches, change.Batches, change.Start)
	return snapshot(now, k, e.SnapshotEpoch+1, change)
}

func snapshot(now time.Time, k Key, epoch int32, state State) []coord.Record {
	v := Value{State: state, SnapshotEpoch: epoch, Created: now.UnixMilli(), Written: now.UnixMilli()}
	return []coord.Record{Record{TypeSnapshot, k, &v}.Encode()}
}
