// SPDX-License-Identifier: Apache-2.0

// sql measures the CPU time of sql-sink and sql-source, and of plain clients that make the same changes. It writes to the
// working directory.
//
// A connector's time includes its worker, which talks to Kafka and converts JSON. A plain client that writes has its rows
// ready in memory. The broker and PgBouncer do not count.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/bench/internal/stats"
	"gregor/internal/testing/localgregor"
)

var (
	gregor  = flag.String("gregor", "", "the program")
	broker  = flag.String("listen", "127.0.0.1:19092", "address for the broker")
	sizes   = flag.String("rows", "40000,400000", "numbers of rows; a wide table gets as many values in fewer rows")
	rounds  = flag.Int("rounds", 3, "rounds of each workload; the medians are printed")
	only    = flag.String("only", "", "regular expression for the workloads to run, such as 'postgres (insert|wide)'")
	schemas = flag.Bool("schemas", false, "give the sink's values a schema")
)

// bench is what all workloads share.
type bench struct {
	ctx    context.Context
	client *kgo.Client
	admin  *kadm.Client
	chosen *regexp.Regexp
	sizes  []int
	topics int // It counts the topics so far, each of which gets a new name.
}

func main() {
	flag.Parse()
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Hour)
	err := run(ctx)
	cancel()
	if err != nil {
		log.Fatal(err)
	}
}

func run(ctx context.Context) (err error) {
	b := &bench{ctx: ctx}
	if b.chosen, err = regexp.Compile(*only); err != nil {
		return err
	}
	for text := range strings.SplitSeq(*sizes, ",") {
		n, err := strconv.Atoi(text)
		if err != nil || n < 1000 {
			return fmt.Errorf("-rows: %q is not a number from 1000 up", text)
		}
		b.sizes = append(b.sizes, n)
	}

	node := localgregor.Node{Program: *gregor, Addr: *broker, DataDir: "gregor-data", Settings: []string{
		"gregor.durable=false", "offsets.topic.num.partitions=1", "group.initial.rebalance.delay.ms=0",
	}}
	if err := node.Start(ctx); err != nil {
		return err
	}
	defer node.Kill()
	if b.client, err = kgo.NewClient(kgo.SeedBrokers(*broker), kgo.ProducerBatchCompression(kgo.NoCompression())); err != nil {
		return err
	}
	defer b.client.Close()
	b.admin = kadm.NewClient(b.client)

	for _, t := range targets() {
		if err := b.runTarget(t); err != nil {
			return fmt.Errorf("%s: %w", t.name, err)
		}
	}
	return nil
}

func (b *bench) runTarget(t target) (err error) {
	var chosen []string
	for _, kind := range t.workloads {
		if b.chosen.MatchString(t.name + " " + kind) {
			chosen = append(chosen, kind)
		}
	}
	if len(chosen) == 0 {
		return nil
	}
	d, err := t.start()
	if errors.Is(err, errOldPooler) {
		fmt.Printf("%s: not measured: %v\n", t.name, err)
		return nil
	}
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, d.stop()) }()

	for _, kind := range chosen {
		for _, rows := range b.sizes {
			ours, peer, unit := b.sides(d, kind, rows)
			line, err := compare(ours, peer)
			if err != nil {
				return fmt.Errorf("%s: %w", kind, err)
			}
			fmt.Printf("%-32s %7d rows, µs a %s: %s\n", t.name+" "+kind, rows, unit, line)
		}
	}
	return nil
}

// side runs one round.
type side func() (cost, error)

// cost is microseconds of CPU time for a row or a value.
type cost struct {
	client, database float64
	content          string // It summarises the result, which both sides must agree on.
}

// sides compares a wide table with a narrow one, and everything else with a plain client.
func (b *bench) sides(d *database, kind string, rows int) (ours, peer side, unit string) {
	if change, isWide := strings.CutPrefix(kind, "wide "); isWide {
		forValue := func(columns int) side {
			return func() (cost, error) {
				c, err := b.sink(d, workload{numbers(columns), change, rows * narrowColumns / columns})
				return cost{client: c.client / float64(columns), database: c.database / float64(columns)}, err
			}
		}
		return forValue(wideColumns), forValue(narrowColumns), "value"
	}

	w := workload{orders(), kind, rows}
	if kind == "source" {
		return func() (cost, error) { return b.source(d, w) }, func() (cost, error) { return b.plainSource(d, w) }, "row"
	}
	return func() (cost, error) { return b.sink(d, w) }, func() (cost, error) { return b.plainSink(d, w) }, "row"
}

// compare runs the two sides in turns.
func compare(ours, peer side) (string, error) {
	var clients, databases [2][]float64
	for range max(*rounds, 1) {
		var contents [2]string
		for i, round := range []side{ours, peer} {
			c, err := round()
			if err != nil {
				return "", err
			}
			clients[i], databases[i] = append(clients[i], c.client), append(databases[i], c.database)
			contents[i] = c.content
		}
		if contents[0] != contents[1] {
			return "", fmt.Errorf("the connector's result is %s, and the peer's is %s", contents[0], contents[1])
		}
	}

	worker, database := stats.Median(clients[0]), stats.Median(databases[0])
	peerClient, peerDatabase := stats.Median(clients[1]), stats.Median(databases[1])
	return fmt.Sprintf("worker %5.2f + database %5.2f; peer %5.2f + %5.2f; ratio %.2f in the database, %.2f in all",
		worker, database, peerClient, peerDatabase, database/peerDatabase, (worker+database)/(peerClient+peerDatabase)), nil
}

func (b *bench) newTopic() (string, error) {
	b.topics++
	name := fmt.Sprint("run", b.topics, ".t")
	_, err := b.admin.CreateTopic(b.ctx, 1, 1, nil, name)
	return name, err
}
