// SPDX-License-Identifier: Apache-2.0

// Command vehicles shows event sourcing: it rebuilds vehicles from the log of their arrivals and
// departures, and serves a page that shows where they are and were.
//
//	go run ./examples/vehicles
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"net"
	"net/http"
	"time"

	"gregor/examples/internal/demo"
	"gregor/streams"
)

type tracker struct {
	app, address string
	every        time.Duration
}

func main() {
	tr := &tracker{}
	flag.StringVar(&tr.app, "app", "vehicles", "application id; a new one rebuilds the state from the first event")
	flag.StringVar(&tr.address, "http", "127.0.0.1:0", "address of the page; port 0 is any free one")
	flag.DurationVar(&tr.every, "every", 500*time.Millisecond, "time between simulated events; 0 sends none")
	demo.Main(tr.run)
}

func (tr *tracker) run(ctx context.Context, e *demo.Env) error {
	const refused = eventsTopic + "-refused"
	// The log is the source of truth, so it is kept forever.
	if err := e.CreateTopics(ctx, 2, map[string]*string{"retention.ms": new("-1")}, eventsTopic, refused); err != nil {
		return err
	}
	listener, err := net.Listen("tcp", tr.address)
	if err != nil {
		return err
	}
	defer listener.Close()
	t, vehicles, yards := topology(tr.app)
	app, err := streams.Start(ctx, t, streams.Config{
		Brokers: e.Brokers, Dir: e.Dir, ExactlyOnce: true, DeadLetter: refused, Listen: "127.0.0.1:0",
	})
	if err != nil {
		return err
	}
	server := &http.Server{Handler: site(streams.Query(app, vehicles), streams.Query(app, yards)), ReadHeaderTimeout: 10 * time.Second}
	fmt.Fprintf(e.Out, "Open http://%s/ in a browser. Ctrl-C stops.\n", listener.Addr())
	return demo.Together(ctx,
		func(ctx context.Context) error { return simulate(ctx, e, tr.every) },
		func(context.Context) error { return app.Wait() },
		func(context.Context) error {
			if err := server.Serve(listener); !errors.Is(err, http.ErrServerClosed) {
				return err
			}
			return nil
		},
		func(ctx context.Context) error {
			<-ctx.Done()
			return errors.Join(server.Close(), app.Close(context.WithoutCancel(ctx)))
		})
}
