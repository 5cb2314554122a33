// SPDX-License-Identifier: Apache-2.0

// Command keys measures reads by key and conditional appends. docs/performance-keys.md describes the rows.
package main

import (
	"context"
	"flag"
	"fmt"
	"log"
	"os"
	"os/signal"
	"slices"
	"strings"
	"syscall"
	"time"

	"gregor/internal/testing/freeport"
)

type options struct {
	gregor, before, nats, profiles string
	events, records, rounds        int
	duration                       time.Duration
}

// trial is one row of the benchmark. It ends its servers and removes their data, also after an error.
type trial struct {
	options
	ctx      context.Context
	cleanups []func()
}

var rows = map[string]func(*trial){"rivals": rivals, "scale": scale, "plain": plain}

func main() {
	var o options
	flag.StringVar(&o.gregor, "gregor", "", "the program")
	flag.StringVar(&o.before, "before", "", "an earlier program, which the row plain needs")
	flag.StringVar(&o.nats, "nats", "nats-server", "the server of NATS")
	flag.StringVar(&o.profiles, "pprof", "", "a folder for CPU profiles of Gregor, which are taken in a further round")
	flag.IntVar(&o.events, "events", 1_000_000, "events in each system of the row rivals; a multiple of 1000")
	flag.IntVar(&o.records, "records", 100_000_000, "records in the larger node of the row scale; a multiple of 100000")
	flag.IntVar(&o.rounds, "rounds", 21, "rounds of each comparison")
	flag.DurationVar(&o.duration, "duration", 120*time.Millisecond, "the length of a side's round")
	chosen := flag.String("rows", "rivals,scale", "any of rivals, scale and plain, with commas")
	flag.Parse()
	log.SetFlags(0)
	names := strings.Split(*chosen, ",")
	if err := o.check(names); err != nil {
		log.Fatal(err)
	}

	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	for _, name := range names {
		t := &trial{options: o, ctx: ctx}
		rows[name](t)
		t.cleanUp()
	}
}

func (o options) check(names []string) error {
	for _, name := range names {
		if rows[name] == nil {
			return fmt.Errorf("there is no row %q; choose from rivals, scale and plain", name)
		}
		if name == "plain" && o.before == "" {
			return fmt.Errorf("the row %s needs -before", name)
		}
	}
	if min(o.events, o.records, o.rounds) < 1 || o.events%1000 != 0 || o.records%100_000 != 0 {
		return fmt.Errorf("cannot measure %d events and %d records in %d rounds; see -help", o.events, o.records, o.rounds)
	}
	return nil
}

func (t *trial) atEnd(cleanup func()) { t.cleanups = append(t.cleanups, cleanup) }

func (t *trial) cleanUp() {
	for _, cleanup := range slices.Backward(t.cleanups) {
		cleanup()
	}
}

func (t *trial) must(err error) {
	if err != nil {
		t.cleanUp()
		log.Fatal(err)
	}
}

func warn(err error) {
	if err != nil {
		log.Print(err)
	}
}

func (t *trial) freeAddr() string {
	addr, err := freeport.Addr()
	t.must(err)
	return addr
}

func (t *trial) newDir() string {
	dir, err := os.MkdirTemp("", "gregor-bench-keys")
	t.must(err)
	t.atEnd(func() { warn(os.RemoveAll(dir)) })
	return dir
}
