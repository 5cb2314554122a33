// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"errors"
	"testing"

	"gregor/examples/internal/demotest"
	"gregor/keys"
)

func TestProgram(t *testing.T) {
	out := demotest.Start(t, run)
	for _, owner := range owners {
		out.Await(owner + ` +6 paid, 10 declined`)
		out.Await(owner + ` +13 events, balance 7.00, lowest balance 7.00`)
	}
	out.Await(`No account was overdrawn`)
}

// disturbedLog holds one account. If disturb is set, it takes the place of the next append.
type disturbedLog struct {
	records []keys.Record
	disturb func(write func() error) error
}

func (l *disturbedLog) last() int64 { return int64(len(l.records)) - 1 }

func (l *disturbedLog) History(context.Context, string) ([]keys.Record, int64, error) {
	return l.records, l.last(), nil
}

func (l *disturbedLog) Append(_ context.Context, _ string, expect int64, events ...keys.Event) (int64, error) {
	write := func() error {
		if expect != l.last() {
			return keys.ErrConflict
		}
		for _, e := range events {
			l.records = append(l.records, keys.Record{Event: e, Offset: l.last() + 1})
		}
		return nil
	}

	last := expect + int64(len(events))
	if disturb := l.disturb; disturb != nil {
		l.disturb = nil
		return last, disturb(write)
	}
	return last, write()
}

func TestDisturbedWithdrawal(t *testing.T) {
	b := &bank{}
	rival := func(cents int64) func(func() error) error {
		return func(write func() error) error {
			return errors.Join(b.execute(t.Context(), "ann", "rival", withdraw(cents)), write())
		}
	}
	for _, c := range []struct {
		name    string
		disturb func(write func() error) error
		err     error
		cents   int64
	}{
		{"lost request", func(func() error) error { return keys.ErrUnknownOutcome }, nil, 69_50},
		{"lost response", func(write func() error) error { return errors.Join(write(), keys.ErrUnknownOutcome) }, nil, 69_50},
		{"a rival leaves just enough", rival(69_00), nil, 0},
		{"a rival leaves too little for the fee", rival(69_01), errNoFunds, 30_49},
	} {
		log := &disturbedLog{}
		b.log = log
		if err := b.execute(t.Context(), "ann", "first", deposit(100_00)); err != nil {
			t.Fatal(err)
		}

		log.disturb = c.disturb
		if err := b.execute(t.Context(), "ann", "second", withdraw(30_00)); !errors.Is(err, c.err) {
			t.Errorf("%s: got %v, want %v", c.name, err, c.err)
		}
		if h, err := b.load(t.Context(), "ann"); err != nil || h.account.Cents != c.cents {
			t.Errorf("%s: the balance is %d (%v), want %d", c.name, h.account.Cents, err, c.cents)
		}
	}
}
