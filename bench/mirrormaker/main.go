// SPDX-License-Identifier: Apache-2.0

// mirrormaker measures the CPU time that Gregor's MirrorMaker and Java's need for each GB. Both keep running between two
// nodes of Gregor, each with a topic of its own, and get their records in turns.
package main

import (
	"context"
	"flag"
	"fmt"
	"log"
	"os"
	"os/signal"
	"syscall"

	"gregor/bench/internal/stats"
)

var (
	gregor     = flag.String("gregor", "", "the program")
	classPath  = flag.String("java", "", "the class path of Java's MirrorMaker")
	megabytes  = flag.Int("mb", 300, "MB in a round")
	recordSize = flag.Int("size", 1000, "bytes of a record")
	rounds     = flag.Int("rounds", 3, "measured rounds of each side, after one that warms it up; the medians are printed")
	batchSize  = flag.Int("batch", 512<<10, "batch.size of the MirrorMakers' producers; Kafka's default of 16384 costs Java more")
)

// usage is what one round has cost a MirrorMaker.
type usage struct{ secondsPerGB, compilerPerGB, peakMB float64 }

func main() {
	flag.Parse()
	if *recordSize < 1 {
		log.Fatal("-size must be at least 1")
	}
	ctx, cancel := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := compare(ctx)
	cancel()
	if err != nil {
		log.Fatal(err)
	}
}

func compare(ctx context.Context) error {
	dir, err := os.MkdirTemp("", "bench-mirrormaker")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	b := &bench{dir: dir}
	defer b.stop()
	if err := b.start(ctx); err != nil {
		return err
	}
	fmt.Println("| records | Gregor's MirrorMaker, CPU-s/GB | Java's, CPU-s/GB | ratio (target: at most 0.5) | Java's compilers, not counted | peak memory, MB |")
	fmt.Println("|---|---|---|---|---|---|")
	results, err := b.inTurns(ctx, *recordSize, *megabytes*1e6 / *recordSize)
	if err != nil {
		return err
	}
	printRow(*recordSize, results[0], results[1])
	return nil
}

// inTurns returns the measured rounds of each side. The order of the sides alternates.
func (b *bench) inTurns(ctx context.Context, size, count int) (results [2][]usage, _ error) {
	for round := range 1 + max(*rounds, 1) {
		for turn := range b.sides {
			i := (round + turn) % len(b.sides)
			u, err := b.measure(ctx, b.sides[i], size, count)
			if err != nil {
				return results, fmt.Errorf("%s: %w\n%s", b.sides[i].name, err, &b.sides[i].output)
			}
			if round > 0 {
				results[i] = append(results[i], u)
			}
		}
	}
	return results, nil
}

func printRow(size int, ours, javas []usage) {
	median := func(of func(round int) float64) float64 {
		values := make([]float64, len(ours))
		for round := range values {
			values[round] = of(round)
		}
		return stats.Median(values)
	}
	last := len(ours) - 1
	fmt.Printf("| %d bytes | %.2f | %.2f | %.2f | %.2f | %.0f against %.0f |\n", size,
		median(func(i int) float64 { return ours[i].secondsPerGB }),
		median(func(i int) float64 { return javas[i].secondsPerGB }),
		median(func(i int) float64 { return ours[i].secondsPerGB / javas[i].secondsPerGB }),
		median(func(i int) float64 { return javas[i].compilerPerGB }),
		ours[last].peakMB, javas[last].peakMB)
}
