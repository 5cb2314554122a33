// SPDX-License-Identifier: Apache-2.0

package task

import "fmt"

// Without these bounds, a cycle that never ends would overflow the stack, fill the memory, or keep a commit from ending.
const (
	// MaxFeedback is how often a record may come back to the operators that it has passed.
	MaxFeedback = 10_000
	// maxWaiting is how many records may wait to be fed back.
	maxWaiting = 1_000_000
)

// CheckFeedback ends the task if records have been fed back too many times in a row, or too many are waiting for that.
func CheckFeedback(rounds, waiting int) {
	const advice = "end the cycle, or lead it through a topic"
	if rounds > MaxFeedback {
		Abort(fmt.Errorf("records were fed back through a kept Context more than %d times in a row; %s", MaxFeedback, advice))
	}
	if waiting > maxWaiting {
		Abort(fmt.Errorf("more than %d records wait to be fed back through a kept Context; %s", maxWaiting, advice))
	}
}

// FedBack notes that a function has written or emitted for another operator, whose turn in a flush may be over.
func (t *Task) FedBack() { t.fedBack = true }

// flushOperators goes through the graph until no operator holds anything back. One round is enough without feedback.
func (t *Task) flushOperators() {
	t.fedBack = true
	for round := 0; t.fedBack; round++ {
		CheckFeedback(round, 0)
		t.fedBack = false
		for _, h := range t.hooks {
			if h.Flush != nil {
				h.Flush()
			}
		}
	}
}
