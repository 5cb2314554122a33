// SPDX-License-Identifier: Apache-2.0

// streams measures package streams and Java's Kafka Streams in turns on one broker. See README.md.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/testing/freeport"
	"gregor/internal/testing/localgregor"
)

// targets are CPU seconds for a million records.
var targets = map[string]float64{"map": 1.5, "count": 1.5, "uncached": 5, "window": 2.5, "exactly-once": 5, "restore": 3.5}

// The workloads of the merge by time also run with the last release that does not merge.
var mergeWorkloads = []string{"merge", "merge-latency", "merge-quiet", "merge-commit", "backlog"}

const (
	releasedName = "Go 0.5"
	mergeTarget  = 1.25 // times the CPU time of that release
)

type library struct {
	name    string
	command []string
}

type bench struct {
	brokers, dir, prefix       string
	gregor, profiles           string
	timed                      int
	stateGB                    float64
	brokerPID, records, rounds int
	libraries                  []library
	client                     *kgo.Client
	auctions                   nexmarkOptions
}

func main() {
	b := &bench{prefix: fmt.Sprint("bench-", time.Now().UnixMilli())}
	flag.StringVar(&b.gregor, "gregor", "", "the program of the broker")
	flag.StringVar(&b.brokers, "brokers", "", "address of a running broker, which is used instead")
	flag.IntVar(&b.brokerPID, "broker-pid", 0, "its process id, to measure its CPU time")
	flag.StringVar(&b.dir, "dir", "", "directory for state")
	flag.IntVar(&b.records, "records", 3_000_000, "records of a run; the first third is not measured")
	flag.IntVar(&b.timed, "timed", usualTimed, "measured records of a workload for latency; the warm-up changes in proportion")
	flag.IntVar(&b.rounds, "rounds", 5, "runs of each workload and library")
	flag.StringVar(&b.profiles, "profiles", "", "directory for a CPU profile of each workload in Go")
	app := flag.String("go", "", "the program interop/streamsapp")
	released := flag.String("released", "", "the same program, built with release 0.5; empty leaves it out")
	classPath := flag.String("java", "", "class path with StreamsBench and Kafka; empty leaves Java out")
	workloads := flag.String("w", "map,count,uncached,window,exactly-once,restore,merge,latency,merge-latency,merge-quiet,merge-commit,backlog,crash,nexmark", "workloads")
	flag.Float64Var(&b.stateGB, "gb", 10, "state of the workload crash; it needs three times as much disk")
	flag.StringVar(&b.auctions.program, "nexmark", "", "the program interop/nexmark/app")
	flag.StringVar(&b.auctions.queries, "queries", nexmarkQueries, "queries of the workload nexmark; all is one topology with all of them")
	flag.IntVar(&b.auctions.events, "events", 1_000_000, "events of the workload nexmark")
	flag.Parse()
	b.libraries = []library{{"Go", []string{*app}}}
	if *released != "" {
		b.libraries = append(b.libraries, library{releasedName, []string{*released}})
	}
	if *classPath != "" {
		b.libraries = append(b.libraries, library{"Java", []string{"java", "-Xmx1g", "-cp", *classPath}})
	}
	if err := b.run(context.Background(), strings.Split(*workloads, ",")); err != nil {
		log.Fatal(err)
	}
}

func (b *bench) run(ctx context.Context, workloads []string) (err error) {
	if b.rounds < 1 || b.timed < 1 || b.records < 1000 || slices.ContainsFunc(workloads, func(w string) bool {
		return targets[w] == 0 && w != "latency" && w != "crash" && w != "nexmark" && !slices.Contains(mergeWorkloads, w)
	}) {
		return errors.New("one round, one timed record, 1,000 records and known workloads are needed; see -help")
	}
	if b.brokers == "" {
		node, err := b.startBroker(ctx)
		if err != nil {
			return err
		}
		defer node.Kill()
		b.brokers, b.brokerPID = node.Addr, node.Pid()
	}

	if b.client, err = kgo.NewClient(kgo.SeedBrokers(b.brokers), kgo.ProducerBatchCompression(kgo.NoCompression())); err != nil {
		return err
	}
	defer b.client.Close()
	defer func() { err = errors.Join(err, b.deleteTopics(ctx, b.prefix)) }()
	if err := b.fill(ctx, b.prefix+"-in", b.records, keys, valueBytes); err != nil {
		return err
	}
	fmt.Println("workload      library  CPU s/million  broker's  records/s  peak MB")
	for _, w := range workloads {
		switch w {
		case "crash":
			err = b.withTrial(ctx, b.libraries[0], b.crash)
		case "latency", "merge-latency", "merge-quiet", "merge-commit":
			err = b.withEachLibrary(ctx, w, func(ctx context.Context, t trial) error { return b.latency(ctx, t, w) })
		case "nexmark":
			err = b.nexmark(ctx)
		case "backlog":
			err = b.withEachLibrary(ctx, w, b.backlog)
		default:
			err = b.compare(ctx, w)
		}
		if err != nil {
			return fmt.Errorf("%s: %w", w, err)
		}
	}
	return nil
}

func (b *bench) startBroker(ctx context.Context) (*localgregor.Node, error) {
	addr, err := freeport.Addr()
	if err != nil {
		return nil, err
	}
	node := &localgregor.Node{Program: b.gregor, Addr: addr, DataDir: filepath.Join(b.dir, "data"), Settings: []string{
		"gregor.durable=false", "group.streams.initial.rebalance.delay.ms=0", "group.streams.assignment.interval.ms=0",
		"group.streams.min.heartbeat.interval.ms=500", "group.streams.heartbeat.interval.ms=500",
	}}
	return node, node.Start(ctx)
}

func (b *bench) librariesFor(workload string) []library {
	return slices.DeleteFunc(slices.Clone(b.libraries), func(l library) bool {
		return l.name == releasedName && !slices.Contains(mergeWorkloads, workload)
	})
}

func (b *bench) withEachLibrary(ctx context.Context, workload string, f func(context.Context, trial) error) error {
	for _, l := range b.librariesFor(workload) {
		if err := b.withTrial(ctx, l, f); err != nil {
			return fmt.Errorf("%s: %w", l.name, err)
		}
	}
	return nil
}

// compare measures the libraries in turns.
func (b *bench) compare(ctx context.Context, workload string) error {
	results := make([][]result, len(b.libraries))
	for range b.rounds {
		for i, l := range b.librariesFor(workload) {
			err := b.withTrial(ctx, l, func(ctx context.Context, t trial) error {
				r, err := b.measure(ctx, t, workload)
				results[i] = append(results[i], r)
				return err
			})
			if err != nil {
				return fmt.Errorf("%s: %w", l.name, err)
			}
		}
	}
	b.report(workload, results)
	return nil
}

// report prints each library's run with the median CPU time.
func (b *bench) report(workload string, results [][]result) {
	met := map[bool]string{true: "met", false: "MISSED"}
	ours := median(results[0]).cpu
	for i, l := range b.librariesFor(workload) {
		r := median(results[i])
		var verdict string
		switch {
		case i == 0 && targets[workload] > 0:
			verdict = fmt.Sprintf("target %.1f %s", targets[workload], met[ours <= targets[workload]])
		case l.name == releasedName:
			verdict = fmt.Sprintf("Go takes %.2f times as much; target %.2f %s", ours/r.cpu, mergeTarget, met[ours <= r.cpu*mergeTarget])
		case i > 0:
			verdict = fmt.Sprintf("Go takes %.0f%%; target 50%% %s", 100*ours/r.cpu, met[ours <= r.cpu/2])
		}
		fmt.Printf("%-13s %-7s %14.2f %9.2f %10.0f %8.0f  %s\n", workload, l.name, r.cpu, r.brokerCPU, r.rate, r.peakMB, verdict)
	}
}
