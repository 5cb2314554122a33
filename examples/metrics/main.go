// SPDX-License-Identifier: Apache-2.0

// Command metrics gathers figures of this machine, of Prometheus targets and of StatsD in one topic,
// and prints them.
//
//	go run ./examples/metrics [HOST:PORT of an exporter...]
package main

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"net"
	"net/http"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/connect"
	"gregor/connect/metrics"
	"gregor/examples/internal/demo"
	"gregor/examples/internal/democonnect"
)

const topic = "metrics"

var (
	port  = flag.String("port", "8125", "port for StatsD on 127.0.0.1")
	every = flag.Duration("every", 2*time.Second, "time between two scrapes")
)

func main() { demo.Main(run) }

func run(ctx context.Context, e *demo.Env) error {
	if err := e.CreateTopics(ctx, 1, nil, topic); err != nil {
		return err
	}
	exporter, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return err
	}
	targets := strings.Join(append(flag.Args(), exporter.Addr().String()), ",")
	fmt.Fprintf(e.Out, "Add a metric of your own, in bash: echo 'orders:3|c' >/dev/udp/127.0.0.1/%s (Ctrl-C stops)\n", *port)
	return demo.Together(ctx,
		func(ctx context.Context) error {
			context.AfterFunc(ctx, func() { _ = exporter.Close() })
			return http.Serve(exporter, http.HandlerFunc(serveMachine))
		},
		democonnect.Worker(e, metrics.Plugins(),
			connect.Config{
				"name": "scrape", "connector.class": "prometheus-source", "topic": topic,
				"scrape.targets": targets, "scrape.interval": every.String(),
			},
			connect.Config{"name": "statsd", "connector.class": "statsd-source", "topic": topic, "statsd.port": *port}),
		func(ctx context.Context) error {
			return e.Follow(ctx, func(records []*kgo.Record) error { return show(e, records) }, topic)
		})
}

func show(e *demo.Env, records []*kgo.Record) error {
	fmt.Fprintf(e.Out, "\n%s\n", records[0].Timestamp.Format(time.TimeOnly))
	for _, r := range records {
		var point struct {
			Name, Type string
			Value      float64
		}
		if err := json.Unmarshal(r.Value, &point); err != nil {
			return fmt.Errorf("offset %d: %w", r.Offset, err)
		}
		fmt.Fprintf(e.Out, "  %-36q %-8s %14.2f\n", point.Name, point.Type, point.Value)
	}
	return nil
}
