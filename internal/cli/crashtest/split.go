// SPDX-License-Identifier: Apache-2.0

package crashtest

import (
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/testbroker"
)

// The scenario split-then-killed finds a flush that returns when its batch is split, and not when the halves are stored.
//
// Splitting any one batch is not enough. The application must be waiting in its flush, and for no other batch, but the broker cannot
// see which batches that flush waits for. So each batch has a round of its own:
//
//  1. An outage lasts until the application would have committed, so that it now waits in its flush.
//  2. The next batch is refused as too large, and its halves meet another outage.
//  3. If the application commits, or no further output is due, it is killed. Otherwise the halves pass.
//
// If a flush waits for batches of 5 and 3 records, the first round sees no commit, and the second sees the early one.

// maxSplitRounds limits the time for an application that writes many batches.
const maxSplitRounds = 4

// splitter chooses the fault of each write. The observer's lock guards it.
type splitter struct {
	// Writes pass until the application has written passUntil records. The latest batch in step 2 ends at batchEnd.
	passUntil, batchEnd int
	// isArmed is set for step 2. wasRefused tells that a write has met the outage of this round.
	isArmed, wasRefused bool
	// hasSplit is nil if the round's batch had one record, and has passed.
	hasSplit func() bool
}

func (s *splitter) chooseFault(r *run, call testbroker.Call) {
	var topics []string
	sum, largest := 0, 0
	for _, e := range call.Entries {
		if slices.Contains(r.habits.topics, e.Topic) {
			topics = append(topics, e.Topic)
			sum, largest = sum+e.Records, max(largest, e.Records)
		}
	}
	if len(topics) == 0 {
		return
	}

	r.cluster.Faults().Clear()
	switch written := r.observer.totalWritten(); {
	case written < s.passUntil:
	case !s.isArmed:
		s.wasRefused = true
		r.failWrites(topics, outage)
	case largest > 1:
		s.isArmed, s.batchEnd = false, written+sum
		s.hasSplit = r.failWrites(topics, testbroker.Fault{Err: kerr.MessageTooLarge, Times: 1})
	default:
		s.isArmed, s.batchEnd = false, written+sum
	}
}

func (r *run) splitThenKill() {
	s := &splitter{}
	state := func() splitter { return look(r.observer, func(*traffic) splitter { return *s }) }
	lastAdvance := func() time.Time { return look(r.observer, func(t *traffic) time.Time { return t.lastAdvance }) }
	expected := look(r.observer, (*traffic).totalWritten) + r.habits.writtenDuring
	r.observer.change(func() { r.observer.beforeWrite = func(call testbroker.Call) { s.chooseFault(r, call) } })
	defer r.observer.change(func() { r.observer.beforeWrite = nil })
	r.send(during)

	hasSplit := false
	for round := 1; ; round++ {
		r.awaitFault("write", func() bool { return state().wasRefused })
		r.sitOut()
		committedAt := lastAdvance()
		r.observer.change(func() { s.isArmed = true })
		r.awaitFault("write", func() bool { return !state().isArmed })

		isOver := state().batchEnd >= expected || round == maxSplitRounds
		if wasHit := state().hasSplit; wasHit != nil {
			hasCommitted := func() bool { return lastAdvance().After(committedAt) || r.hasCaughtUp() }
			isOver = r.await(r.habits.outage(), func() bool { return wasHit() && (r.hasExited() || hasCommitted()) }) || isOver
			hasSplit = hasSplit || wasHit()
		}
		if isOver {
			break
		}
		r.observer.change(func() { *s = splitter{passUntil: s.batchEnd} })
	}

	if !hasSplit {
		r.cancel(fmt.Errorf("%w, because the application sent no batch of several records", errMissed))
	}
	r.kill()
}
