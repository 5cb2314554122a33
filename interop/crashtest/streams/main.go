//go:build interop

// SPDX-License-Identifier: Apache-2.0

// Command streams copies orders to invoices with package streams, in a streams group: streams at-least-once|exactly-once
package main

import (
	"context"
	"log"
	"os"
	"os/signal"
	"syscall"

	"gregor/streams"
)

func main() {
	topology := streams.New("billing")
	streams.From[string, string](topology, "orders").To("invoices")

	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	err := streams.Run(ctx, topology, streams.Config{
		Brokers: []string{os.Getenv("KAFKA_BROKERS")}, Dir: os.Getenv("STATE_DIR"), ExactlyOnce: os.Args[1] == "exactly-once",
	})
	stop()
	if err != nil {
		log.Fatal(err)
	}
}
