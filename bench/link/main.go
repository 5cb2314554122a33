// SPDX-License-Identifier: Apache-2.0

// Command link measures a link between two clusters on one machine, and prints a Markdown table. The source has a second
// broker, which becomes a new follower for comparison. No node syncs, so that the disk does not decide.
package main

import (
	"context"
	"flag"
	"fmt"
	"log"
	"os"
	"os/signal"
	"strings"
	"time"
)

var (
	gregor    = flag.String("gregor", "gregor", "the program to measure")
	classPath = flag.String("java", "", "the class path of Java's MirrorMaker 2")
	megabytes = flag.Int("mb", 256, "the size of each copy")
	rounds    = flag.Int("rounds", 3, "the rounds of each comparison, whose medians are printed")
	duration  = flag.Duration("for", 5*time.Second, "how long latency is measured")
	many      = flag.Int("partitions", 10_000, "the partitions of the row \"many\"")
	only      = flag.String("rows", "rate,latency,memory,cpu,many", "the rows to measure")
)

func main() {
	flag.Parse()
	if err := run(); err != nil {
		log.Fatal(err)
	}
}

func run() (err error) {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	rows := map[string]func(*bench){
		"rate": (*bench).rates, "latency": (*bench).latency, "memory": (*bench).memory,
		"cpu": (*bench).cpu, "many": (*bench).manyPartitions,
	}
	fmt.Println("| Measure | Link | Compared with | Ratio |\n|---|---|---|---|")
	for name := range strings.SplitSeq(*only, ",") {
		row, ok := rows[name]
		if !ok {
			return fmt.Errorf("there is no row %q", name)
		}
		if err := measure(ctx, row); err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
	}
	return nil
}

// printf prints nothing after an error, because the figures are then meaningless.
func (b *bench) printf(format string, args ...any) {
	if b.ctx.Err() == nil {
		fmt.Printf(format, args...)
	}
}

func (b *bench) printRow(measure, unit string, link float64, other string, value float64) {
	b.printf("| %s | %.3g %s | %.3g %[3]s, %[5]s | %.2f |\n", measure, link, unit, value, other, link/value)
}
