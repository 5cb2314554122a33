// SPDX-License-Identifier: Apache-2.0

// Package backlog counts the messages that a source has received, and that its task has not read yet, as memory of the task.
//
// The limit of a source's queue follows from Task.Budget, which is never scaled down. Without this count, twenty sources whose topics
// are unavailable would each fill such a queue, and get a small process killed.
package backlog

// A Budget is the part of connect.Task that an Account needs.
type Budget interface {
	Reserve(n int) bool
	Release(n int)
}

// An Account is the memory of one queue. The queue's mutex guards it.
type Account struct {
	budget Budget
	// excess is the bytes that the budget has refused.
	excess int
}

// NewAccount returns the account of an empty queue.
func NewAccount(b Budget) Account { return Account{budget: b} }

// Add counts a message that is in memory already.
func (a *Account) Add(bytes int) {
	if !a.budget.Reserve(bytes) {
		a.excess += bytes
	}
}

// Remove counts messages that have left the queue.
func (a *Account) Remove(bytes int) {
	forgiven := min(bytes, a.excess)
	a.excess -= forgiven
	a.budget.Release(bytes - forgiven)
}

// Exceeded tells whether the queue should take no more messages. It is false for an empty queue.
func (a *Account) Exceeded() bool { return a.excess > 0 }
