// SPDX-License-Identifier: Apache-2.0

package backlog

import (
	"testing"

	"gregor/connect/tasktest"
	"gregor/internal/testing/assert"
)

func TestAnAccountIsExceededUntilItsExcessHasLeft(t *testing.T) {
	task := tasktest.New(t)
	task.Memory = 100
	a := NewAccount(task)

	a.Add(80)
	assert.Equal(t, "exceeded within the budget", a.Exceeded(), false)
	a.Add(30)
	assert.Equal(t, "exceeded beyond the budget", a.Exceeded(), true)
	assert.Equal(t, "reserved bytes", task.Reserved(), 80)

	a.Remove(80)
	assert.Equal(t, "exceeded after the first message has left", a.Exceeded(), false)
	a.Remove(30)
	assert.Equal(t, "reserved bytes at the end", task.Reserved(), 0)
}
