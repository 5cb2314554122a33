// SPDX-License-Identifier: Apache-2.0

package engine

import (
	"errors"

	"gregor/streams/internal/operator"
	"gregor/streams/internal/plan"
	"gregor/streams/internal/task"
)

type signal string

func (s signal) Error() string { return string(s) }

// Errors by which a function decides about a record. They are no failures.
const (
	// Skip drops the record.
	Skip = signal("skip this record")
	// Delete, returned by an aggregator, removes the entry.
	Delete = signal("delete this entry")
)

// accepted reports whether a user's function returned nil. Any error but Skip fails the record.
func accepted(t *task.Task, n *plan.Node, err error) bool {
	if err == nil {
		return true
	}
	if !errors.Is(err, Skip) {
		task.Raise(task.Processing, err)
	}
	t.Drop(n, task.Skipped)
	return false
}

func outcome(t *task.Task, n *plan.Node, err error) operator.Outcome {
	switch {
	case errors.Is(err, Delete):
		return operator.Deleted
	case accepted(t, n, err):
		return operator.Updated
	}
	return operator.Unchanged
}
