// SPDX-License-Identifier: Apache-2.0

// cdc measures workers that copy PostgreSQL's changes to a topic of one partition. It writes to the working directory.
//
// Each worker runs for the whole measurement, and is suspended while it is not its turn. In a round it works off a backlog.
package main

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"log"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/testing/localgregor"
	"gregor/internal/testing/localpostgres"
)

var (
	gregor   = flag.String("gregor", "", "the program")
	debezium = flag.String("debezium", "", "class path of Kafka's Connect with Debezium; empty leaves it out")
	broker   = flag.String("listen", "127.0.0.1:19092", "address for the broker")
	events   = flag.Int64("events", 150_000, "inserts in a round, in transactions of 100")
	warm     = flag.Int("warm", 3, "rounds of each worker that are not measured")
	rounds   = flag.Int("rounds", 3, "measured rounds of each worker; the median is printed")
	large    = flag.Int64("large", 500_000, "inserts in one last transaction, for Gregor alone")
	schemas  = flag.Bool("schemas", false, "write JSON with its schema in each record")
)

// bench is the servers that all workers share.
type bench struct {
	ctx      context.Context
	admin    *kadm.Client
	postgres *localpostgres.Server
	psql     string
}

func main() {
	flag.Parse()
	ctx, cancel := context.WithTimeout(context.Background(), time.Hour)
	err := run(ctx)
	cancel()
	if err != nil {
		log.Fatal(err)
	}
}

func run(ctx context.Context) (err error) {
	programs, err := localpostgres.Programs()
	if err != nil {
		return err
	}
	b := &bench{ctx: ctx, psql: filepath.Join(programs, "psql")}
	if b.postgres, err = localpostgres.Start(programs, "wal_sender_timeout=0", "autovacuum=off", "max_wal_size=8GB"); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, b.postgres.Stop()) }()
	node := localgregor.Node{Program: *gregor, Addr: *broker, DataDir: "gregor-data", Settings: []string{"gregor.durable=false"}}
	if err := node.Start(ctx); err != nil {
		return err
	}
	defer node.Kill()
	client, err := kgo.NewClient(kgo.SeedBrokers(*broker))
	if err != nil {
		return err
	}
	defer client.Close()
	b.admin = kadm.NewClient(client)
	if err := b.sql(`CREATE TABLE orders (id bigserial PRIMARY KEY, customer int NOT NULL, item text NOT NULL, total numeric(10, 2),
		paid boolean, placed timestamptz); CREATE PUBLICATION dbz_publication FOR ALL TABLES`); err != nil {
		return err
	}
	return b.compare()
}

func (b *bench) sql(statements string) error {
	cmd := exec.CommandContext(b.ctx, b.psql, "--quiet", "--set=ON_ERROR_STOP=1", b.postgres.URL("postgres"))
	cmd.Stdin = strings.NewReader(statements)
	if output, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%w: %s", err, output)
	}
	return nil
}

func (b *bench) insert(rows, perTransaction int64) error {
	return b.sql(fmt.Sprintf(`DO $$ BEGIN FOR i IN 1..%d LOOP
		INSERT INTO orders (customer, item, total, paid, placed) SELECT g * i %% 9973, 'article ' || g, g %% 9999 * 1.25, g %% 2 = 0, now()
		FROM generate_series(1, %d) g; COMMIT; END LOOP; END $$`, rows/perTransaction, perTransaction))
}

func (b *bench) compare() error {
	all := workers()
	for _, w := range all {
		if err := w.start(b); err != nil {
			return fmt.Errorf("%s: %w", w.name, err)
		}
		defer w.kill()
	}
	results := make([][]result, len(all))
	for round := range *warm + max(*rounds, 1) {
		if err := b.insert(*events, 100); err != nil {
			return err
		}
		for i, w := range all {
			r, err := w.workOff(b, *events/100*100)
			if err != nil {
				return fmt.Errorf("%s: %w\n%s", w.name, err, &w.output)
			}
			fmt.Printf("round %d  %-8s %s\n", round+1, w.name, r)
			if round >= *warm {
				results[i] = append(results[i], r)
			}
		}
	}
	for i, runs := range results {
		slices.SortFunc(runs, func(a, b result) int { return cmp.Compare(a.rate, b.rate) })
		fmt.Printf("median   %-8s %s\n", all[i].name, runs[len(runs)/2])
	}
	return b.measureLarge(all[0])
}

func (b *bench) measureLarge(w *worker) error {
	if *large <= 0 {
		return nil
	}
	if err := b.insert(*large, *large); err != nil {
		return err
	}
	r, err := w.workOff(b, *large)
	if err == nil {
		fmt.Printf("one transaction of %d rows: %s %s\n", *large, w.name, r)
	}
	return err
}

// awaitRecords returns the number of records in a topic when it has at least so many.
func (b *bench) awaitRecords(topic string, want int64) (n int64, _ error) {
	for grew := time.Now(); time.Since(grew) < time.Minute; time.Sleep(10 * time.Millisecond) {
		ends, err := b.admin.ListEndOffsets(b.ctx, topic)
		end := ends[topic][0].Offset
		if err != nil || end >= want {
			return end, err
		}
		if end > n {
			n, grew = end, time.Now()
		}
	}
	return n, fmt.Errorf("the topic stays at %d records", n)
}
