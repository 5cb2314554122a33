// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"sync/atomic"

	"gregor/keys"
)

// eventLog is the part of keys.Topic that the bank uses.
type eventLog interface {
	History(ctx context.Context, key string) (records []keys.Record, last int64, err error)
	Append(ctx context.Context, key string, expect int64, events ...keys.Event) (last int64, err error)
}

// bank executes commands. It has no lock and no copy of the accounts, so any number of processes may run one.
type bank struct {
	log     eventLog
	retries atomic.Int64
}

// history is what an account's events say.
type history struct {
	account  Account
	commands map[string]bool // the ids of the commands that were executed
	last     int64           // the offset of the last event, or keys.None
}

// execute runs a command once, however often it is called with the same id.
func (b *bank) execute(ctx context.Context, account, id string, decide command) error {
	for {
		h, err := b.load(ctx, account)
		if err != nil || h.commands[id] {
			return err
		}
		events, err := decide(h.account)
		if err != nil {
			return err
		}

		// After a conflict, the command is decided again on the new state. After an unknown outcome, the id tells
		// whether the events were written. If they are still on their way, the condition admits only one of the attempts.
		err = b.save(ctx, account, id, h.last, events)
		if !errors.Is(err, keys.ErrConflict) && !errors.Is(err, keys.ErrUnknownOutcome) {
			return err
		}
		b.retries.Add(1)
	}
}

func (b *bank) load(ctx context.Context, account string) (history, error) {
	records, last, err := b.log.History(ctx, account)
	if err != nil {
		return history{}, err
	}

	h := history{commands: map[string]bool{}, last: last}
	for _, r := range records {
		var e Event
		if err := json.Unmarshal(r.Value, &e); err != nil {
			return history{}, fmt.Errorf("the event of %s at offset %d: %w", account, r.Offset, err)
		}
		if err := h.account.apply(e); err != nil {
			return history{}, err
		}
		h.commands[e.Command] = true
	}
	return h, nil
}

// save appends all events or none, provided that the account's last event is still at the offset last.
func (b *bank) save(ctx context.Context, account, id string, last int64, events []Event) error {
	var encoded []keys.Event
	for _, e := range events {
		e.Command = id
		value, err := json.Marshal(e)
		if err != nil {
			return err
		}
		encoded = append(encoded, keys.Event{Value: value})
	}

	_, err := b.log.Append(ctx, account, last, encoded...)
	return err
}
