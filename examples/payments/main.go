// SPDX-License-Identifier: Apache-2.0

// Command payments joins orders with their payments in a window of event time, exactly once.
// It replays a morning of a shop, and prints what becomes of each order.
//
//	go run ./examples/payments
package main

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/examples/internal/demo"
	"gregor/streams"
)

// Amount is an order or a payment. Its key is the order's id.
type Amount struct {
	Cents int64
	At    time.Time
}

// Outcome is an order with what one payment has paid of it.
type Outcome struct {
	Amount
	Paid int64
}

func topology() *streams.Topology {
	t := streams.New("payments")
	eventTime := streams.TimeOf(func(a Amount) time.Time { return a.At })
	orders := streams.From[string, Amount](t, "orders", eventTime)
	payments := streams.From[string, Amount](t, "payments", eventTime)
	outcomes := streams.LeftJoin(orders, payments, "outcomes",
		streams.Within(time.Hour).Grace(10*time.Minute), settle, streams.LateTo("too-late"))
	paid, unpaid := outcomes.Branch(func(_ string, o Outcome) bool { return o.Paid >= o.Cents })
	paid.To("shipments")
	unpaid.To("reminders")
	return t
}

// settle gets nil when an order's window has closed without a payment.
func settle(order Amount, payment *Amount) Outcome {
	if payment == nil {
		return Outcome{Amount: order}
	}
	return Outcome{order, payment.Cents}
}

// morning is the input, in the order of arrival.
var morning = []struct {
	topic, order string
	minute       time.Duration
	cents        int64
}{
	{"orders", "kettle", 0, 3900},
	{"orders", "lamp", 5, 5400}, // never paid
	{"payments", "kettle", 12, 3900},
	{"payments", "rug", 20, 12000}, // before its order
	{"orders", "rug", 21, 12000},
	{"orders", "chair", 30, 8900},
	{"payments", "chair", 45, 5000}, // too little
	{"orders", "vase", 200, 2500},   // closes the earlier windows
	{"payments", "vase", 201, 2500},
	{"orders", "clock", 10, 4200}, // three hours late
}

func main() { demo.Main(run) }

func run(ctx context.Context, e *demo.Env) error {
	// Each partition has its own stream time. With one, any order can close the windows of all others.
	if err := e.CreateTopics(ctx, 1, nil, "orders", "payments", "shipments", "reminders", "too-late"); err != nil {
		return err
	}
	opening := time.Now().Truncate(time.Hour).Add(-4 * time.Hour)
	for _, in := range morning {
		a := Amount{in.cents, opening.Add(in.minute * time.Minute)}
		if err := e.SendJSON(ctx, in.topic, in.order, a); err != nil {
			return err
		}
		fmt.Fprintln(e.Out, row(in.topic, in.order, a))
	}
	fmt.Fprintln(e.Out, "\nResults (Ctrl-C stops):")
	return demo.Together(ctx,
		func(ctx context.Context) error {
			return streams.Run(ctx, topology(), streams.Config{Brokers: e.Brokers, Dir: e.Dir, ExactlyOnce: true})
		},
		func(ctx context.Context) error {
			return e.Follow(ctx, func(results []*kgo.Record) error { return show(e.Out, results) }, "shipments", "reminders", "too-late")
		})
}

func show(out io.Writer, results []*kgo.Record) error {
	for _, r := range results {
		var o Outcome
		if err := json.Unmarshal(r.Value, &o); err != nil {
			return fmt.Errorf("offset %d of %s: %w", r.Offset, r.Topic, err)
		}
		note := fmt.Sprintf("paid %.2f", float64(o.Paid)/100)
		if r.Topic == "too-late" {
			note = "arrived after its window had closed"
		}
		fmt.Fprintf(out, "%s  %s\n", row(r.Topic, string(r.Key), o.Amount), note)
	}
	return nil
}

func row(topic, order string, a Amount) string {
	return fmt.Sprintf("%-10s %-7s %s %7.2f", topic, order, a.At.Format("15:04"), float64(a.Cents)/100)
}
