// SPDX-License-Identifier: Apache-2.0

// Package linearize checks a history of conditional appends with Porcupine, key by key. The state of
// a key is its last offset. A successful append requires that the state is the expected offset, and a
// conflict that it is not. The final log settles the appends whose outcome is unknown.
package linearize

import (
	"fmt"
	"math"
	"slices"
	"sync"

	"github.com/anishathalye/porcupine"

	"gregor/internal/protocol/expect"
)

// Append is one command: Count records of one key, whose values are a unique ID.
type Append struct {
	Key, ID       string
	Count         int
	Expected      int64
	Unconditional bool
}

// Kind is what a writer has learned about its append.
type Kind int8

// The kinds of outcomes.
const (
	Unknown Kind = iota
	Written
	Conflict
)

// Outcome is the answer to an append.
type Outcome struct {
	Kind Kind
	// Last is the offset of the append's last record, or the offset that a conflict names.
	Last int64
}

// Record is a record of a key.
type Record struct {
	Offset int64
	ID     string
}

// Read claims to have all records of a key below an offset. It may be stale.
type Read struct {
	Key     string
	Reached int64
	Records []Record
}

// History collects operations. It is safe for concurrent use until Check or Counts is called.
type History struct {
	mu sync.Mutex
	// clock counts events, because many of them happen at the same simulated time.
	clock   int64
	appends []*operation
	reads   []Read
}

type operation struct {
	Append
	Outcome
	began, ended int64
}

// Begin notes that an append is about to be sent.
func (h *History) Begin(a Append) (finish func(Outcome)) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.clock++
	op := &operation{Append: a, began: h.clock}
	h.appends = append(h.appends, op)

	return func(o Outcome) {
		h.mu.Lock()
		defer h.mu.Unlock()
		h.clock++
		op.Outcome, op.ended = o, h.clock
	}
}

// AddRead notes the result of a read.
func (h *History) AddRead(r Read) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.reads = append(h.reads, r)
}

// Counts tells whether a history has enough of each operation to show something.
type Counts struct{ Written, Conflicts, Unknown, Reads int }

// Counts counts the operations.
func (h *History) Counts() Counts {
	kinds := map[Kind]int{}
	for _, op := range h.appends {
		kinds[op.Kind]++
	}
	return Counts{Written: kinds[Written], Conflicts: kinds[Conflict], Unknown: kinds[Unknown], Reads: len(h.reads)}
}

var lastOffsetModel = porcupine.Model{
	Init: func() any { return expect.None },
	Step: func(state, input, _ any) (bool, any) {
		last, op := state.(int64), input.(operation)
		holds := op.Unconditional || op.Expected == last
		if op.Kind == Conflict {
			return !holds, last
		}
		return holds && op.Last > last, op.Last
	},
}

// Check returns the violations, given the final records of each key.
func (h *History) Check(log map[string][]Record) (wrong []string) {
	byKey := map[string][]porcupine.Operation{}
	for _, recorded := range h.appends {
		op, agrees := settle(*recorded, log[recorded.Key])
		if !agrees {
			wrong = append(wrong, fmt.Sprintf("the log contradicts %+v: %v", op, log[op.Key]))
		}
		if op.Kind != Unknown {
			byKey[op.Key] = append(byKey[op.Key], porcupine.Operation{Input: op, Call: op.began, Return: op.ended})
		}
	}
	for key, operations := range byKey {
		if !porcupine.CheckOperations(lastOffsetModel, operations) {
			wrong = append(wrong, fmt.Sprintf("not linearizable: key %s has %v", key, operations))
		}
	}

	for _, r := range h.reads {
		want := slices.DeleteFunc(slices.Clone(log[r.Key]), func(x Record) bool { return x.Offset >= r.Reached })
		if !slices.Equal(r.Records, want) {
			wrong = append(wrong, fmt.Sprintf("no prefix of the log: %+v, want %v", r, want))
		}
	}
	return wrong
}

// settle compares an append with the records of its key. An append of unknown outcome that is among them
// counts as written at any time after it began.
func settle(op operation, records []Record) (_ operation, agrees bool) {
	own := slices.DeleteFunc(slices.Clone(records), func(r Record) bool { return r.ID != op.ID })
	switch {
	case op.Kind == Conflict:
		winnerExists := op.Last < 0 || slices.ContainsFunc(records, func(r Record) bool { return r.Offset == op.Last })
		return op, len(own) == 0 && winnerExists
	case len(own) == 0:
		return op, op.Kind == Unknown
	}

	first, last := own[0].Offset, own[len(own)-1].Offset
	if op.Kind == Unknown {
		op.Outcome, op.ended = Outcome{Written, last}, math.MaxInt64
	}
	return op, len(own) == op.Count && last == op.Last && last-first+1 == int64(op.Count)
}
