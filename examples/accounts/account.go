// SPDX-License-Identifier: Apache-2.0

package main

import (
	"errors"

	"gregor/streams"
)

const (
	eventsTopic   = "account-events"
	balancesTopic = "account-balances"
	feeCents      = 50
)

var errNoFunds = errors.New("the balance is too low")

// Event is a change of the account that is the key of its record.
type Event struct {
	Command string // the id of the command that has caused the event
	Kind    string // deposit, withdrawal or fee
	Cents   int64  // negative for money that leaves the account
}

// Account is the result of an account's events.
type Account struct {
	Cents  int64
	Lowest int64 // the lowest balance after any event
	Events int
}

// apply refuses nothing, because an event is a fact. The rules are in the commands.
func (a *Account) apply(e Event) error {
	a.Cents += e.Cents
	if a.Events == 0 || a.Cents < a.Lowest {
		a.Lowest = a.Cents
	}
	a.Events++
	return nil
}

// command decides what happens to an account. It may be called several times, so it has no side effects.
type command func(Account) ([]Event, error)

func deposit(cents int64) command {
	return func(Account) ([]Event, error) { return []Event{{Kind: "deposit", Cents: cents}}, nil }
}

func withdraw(cents int64) command {
	return func(a Account) ([]Event, error) {
		if a.Cents < cents+feeCents {
			return nil, errNoFunds
		}
		return []Event{{Kind: "withdrawal", Cents: -cents}, {Kind: "fee", Cents: -feeCents}}, nil
	}
}

// topology is the projection: it keeps the state of every account in a compacted topic.
func topology() *streams.Topology {
	t := streams.New("accounts")
	events := streams.From[string, Event](t, eventsTopic)
	streams.Aggregate(events.GroupByKey(), "balances", (*Account).apply).ToStream().To(balancesTopic)
	return t
}
