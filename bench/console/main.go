// SPDX-License-Identifier: Apache-2.0

// Console measures the web console in Chromium on three nodes: bench/console/run. The default size is
// that of its targets; -topics 500 -groups 100 is a quick run.
package main

import (
	"context"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"slices"
	"strings"
	"syscall"
	"time"
)

var (
	program    = flag.String("gregor", "gregor", "the program")
	selected   = flag.String("rows", "opening,typing,scrolling,replay,cost,search,latency,restart,causes", "what to measure")
	dir        = flag.String("dir", "", "keeps the cluster's data there for further runs")
	topics     = flag.Int("topics", 10_000, "topics")
	partitions = flag.Int("partitions", 4, "partitions of each topic")
	replicas   = flag.Int("replicas", 3, "replicas of each partition")
	groups     = flag.Int("groups", 2200, "groups, each with offsets in one topic")
	window     = flag.Duration("window", 30*time.Second, "time of each measurement of CPU")
	rounds     = flag.Int("rounds", 3, "of the row opening")
	pairs      = flag.Int("pairs", 24, "of turns without and with load in the row latency")
	closed     = flag.Duration("closed", 5*time.Second, "time after closing the pages in the row latency; with 35s each opening is a first one")
	period     = flag.Duration("period", time.Millisecond, "time between the producer's records in the row latency")
	pages      = flag.Int("pages", 20, "open pages in the row latency")
	searches   = flag.Int("searches", 8, "searches in the row latency")
	events     = flag.Int("events", 43200, "events that are replayed to the page; the default is a day")
	profiles   = flag.String("profiles", "", "a directory for profiles of the console's node")
)

var rows = map[string]func(context.Context, *cluster){
	"opening": measureOpening, "typing": measureTyping, "scrolling": measureScrolling, "replay": measureReplay,
	"cost": measureCost, "search": measureSearch, "latency": measureLatency, "restart": measureRestart, "causes": measureCauses,
}

const patience = 3 * time.Minute

// must panics, so that the nodes are stopped.
func must[T any](v T, err error) T {
	check(err)
	return v
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}

// await waits for a condition to hold.
func await(ctx context.Context, pause time.Duration, holds func() bool) {
	began := time.Now()
	for ; !holds(); time.Sleep(pause) {
		check(ctx.Err())
		if time.Since(began) > patience {
			panic("timed out")
		}
	}
}

func report(what, target, format string, args ...any) {
	fmt.Printf("%-58s %-44s target: %s\n", what, fmt.Sprintf(format, args...), target)
}

func main() {
	flag.Parse()
	names := strings.Split(*selected, ",")
	if slices.ContainsFunc(names, func(name string) bool { return rows[name] == nil }) ||
		*rounds < 1 || *pairs < 1 || *period <= 0 || *period > openingTime || *topics < 500 {
		flag.Usage()
		os.Exit(2)
	}
	ctx, cancel := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer cancel()
	c := &cluster{dir: *dir}
	if c.dir == "" {
		c.dir = must(os.MkdirTemp("", "gregor-bench"))
		defer os.RemoveAll(c.dir)
	}
	defer c.close()
	c.start(ctx)
	fmt.Printf("3 nodes, %d topics of %d partitions with %d replicas, %d groups\n", *topics, *partitions, *replicas, *groups)
	for _, name := range names {
		row, end := context.WithCancel(ctx)
		rows[name](row, c)
		end()
		c.browsers.Wait()
	}
}
