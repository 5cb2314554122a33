// SPDX-License-Identifier: Apache-2.0

// Command accounts shows event sourcing with optimistic concurrency control. Concurrent writers try to withdraw more money than
// the accounts have, and conditional appends keep them from overdrawing. A Streams projection computes the balances.
//
//	go run ./examples/accounts
package main

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/examples/internal/demo"
	"gregor/keys"
	"gregor/streams"
)

const (
	writers         = 16
	depositCents    = 100_00
	withdrawalCents = 15_00
)

var owners = []string{"ann", "ben", "cleo"}

func main() { demo.Main(run) }

func run(ctx context.Context, e *demo.Env) error {
	if err := e.CreateTopics(ctx, 2, map[string]*string{"gregor.keys": new("conditional")}, eventsTopic); err != nil {
		return err
	}
	if err := e.CreateTopics(ctx, 2, map[string]*string{"cleanup.policy": new("compact")}, balancesTopic); err != nil {
		return err
	}
	topic, err := keys.Open(ctx, keys.Config{Brokers: e.Brokers, Topic: eventsTopic})
	if err != nil {
		return err
	}
	defer topic.Close()

	b := &bank{log: topic}
	fmt.Fprintf(e.Out, "Each account gets %s. Then %d writers try to withdraw %s at once, for a fee of %s.\n",
		money(depositCents), writers, money(withdrawalCents), money(feeCents))
	accounts := map[string]Account{}
	for _, owner := range owners {
		if err := compete(ctx, e, b, owner); err != nil {
			return err
		}
		h, err := b.load(ctx, owner)
		if err != nil {
			return err
		}
		accounts[owner] = h.account
	}
	return showProjection(ctx, e, accounts)
}

// compete makes a deposit, and lets all writers withdraw at the same time.
func compete(ctx context.Context, e *demo.Env, b *bank, owner string) error {
	if err := b.execute(ctx, owner, rand.Text(), deposit(depositCents)); err != nil {
		return err
	}

	var declined atomic.Int64
	writer := func(ctx context.Context) error {
		err := b.execute(ctx, owner, rand.Text(), withdraw(withdrawalCents))
		if errors.Is(err, errNoFunds) {
			declined.Add(1)
			return nil
		}
		return err
	}
	if err := demo.Together(ctx, slices.Repeat([]func(context.Context) error{writer}, writers)...); err != nil {
		return err
	}
	fmt.Fprintf(e.Out, "%-5s %d paid, %d declined, after %d retries\n", owner, writers-declined.Load(), declined.Load(), b.retries.Swap(0))
	return nil
}

// showProjection runs the projection until it agrees with the accounts that were read by key.
func showProjection(ctx context.Context, e *demo.Env, accounts map[string]Account) error {
	errCaughtUp := errors.New("the projection has caught up")
	projected := map[string]Account{}
	collect := func(records []*kgo.Record) error {
		for _, r := range records {
			var a Account
			if err := json.Unmarshal(r.Value, &a); err != nil {
				return err
			}
			if slices.Contains(owners, string(r.Key)) {
				projected[string(r.Key)] = a
			}
		}
		if maps.Equal(projected, accounts) {
			return errCaughtUp
		}
		return nil
	}
	err := demo.Together(ctx,
		func(ctx context.Context) error {
			return streams.Run(ctx, topology(), streams.Config{Brokers: e.Brokers, Dir: e.Dir, ExactlyOnce: true})
		},
		func(ctx context.Context) error { return e.Follow(ctx, collect, balancesTopic) })
	if !errors.Is(err, errCaughtUp) {
		return err
	}

	fmt.Fprintln(e.Out, "\nThe projection:")
	for _, owner := range owners {
		a := projected[owner]
		fmt.Fprintf(e.Out, "%-5s %d events, balance %s, lowest balance %s\n", owner, a.Events, money(a.Cents), money(a.Lowest))
		if a.Lowest < 0 {
			return fmt.Errorf("the account of %s was overdrawn", owner)
		}
	}
	fmt.Fprintln(e.Out, "No account was overdrawn.")
	return nil
}

func money(cents int64) string { return fmt.Sprintf("%.2f", float64(cents)/100) }
