// SPDX-License-Identifier: Apache-2.0

package serde

import "gregor/streams/internal/task"

// variables are those that the operators of one task lend to each other.
type variables struct {
	all []variable
	// coders lend their buffers.
	coders []*Coder
}

type variable struct {
	of  *Type
	ref Ref
}

// variablesKey is the key of the variables among the task's locals.
type variablesKey struct{}

func variablesOf(t *task.Task) *variables {
	return task.Local(t, variablesKey{}, func() *variables { return &variables{} })
}

// Variable returns a place for the results of one operator, which lasts as long as the task.
func (t *Type) Variable(owner *task.Task) Ref {
	ref := t.newPadded()
	list := variablesOf(owner)
	list.all = append(list.all, variable{t, ref})
	return ref
}

// SaveVariables copies all variables of a task, and returns the function that restores them. In between,
// a record may pass through operators whose results for another record are still lent.
func SaveVariables(t *task.Task) (restore func()) {
	all := variablesOf(t).all
	saved := make([]Ref, len(all))
	for i, v := range all {
		saved[i] = v.of.Clone(v.ref)
	}

	coders := variablesOf(t).coders
	buffers := make([][]byte, len(coders))
	for i, c := range coders {
		buffers[i], c.buffer = c.buffer, []byte{}
	}

	return func() {
		for i, c := range coders {
			c.buffer = buffers[i]
		}
		for i, v := range all {
			v.of.Copy(v.ref, saved[i])
		}
	}
}
