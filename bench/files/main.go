// SPDX-License-Identifier: Apache-2.0

// files measures agents that copy a file to a topic of one partition. It writes to the working directory.
package main

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"flag"
	"fmt"
	"io"
	"log"
	"os"
	"os/exec"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/bench/proc"
	"gregor/internal/testing/await"
	"gregor/internal/testing/localgregor"
	"gregor/internal/testing/process"
)

var (
	gregor  = flag.String("gregor", "", "the program")
	connect = flag.String("connect", "", "class path of Java's Connect")
	flume   = flag.String("flume", "", "class path of Flume")
	only    = flag.String("agents", "gregor,connect,flume,flume-file", "agents to measure")
	broker  = flag.String("listen", "127.0.0.1:19092", "address for the broker")
	lines   = flag.Int64("lines", 3_000_000, "lines of 100 bytes; the first third is not measured")
	durable = flag.Bool("durable", false, "the broker syncs what it acknowledges")
	rounds  = flag.Int("rounds", 3, "runs of each agent; the median is printed")
)

type result struct{ rate, cpu, peakMB, filesMB float64 }

func main() {
	flag.Parse()
	ctx, cancel := context.WithTimeout(context.Background(), time.Hour)
	err := compare(ctx)
	cancel()
	if err != nil {
		log.Fatal(err)
	}
}

func compare(ctx context.Context) error {
	durability := fmt.Sprint("gregor.durable=", *durable)
	node := localgregor.Node{Program: *gregor, Addr: *broker, DataDir: "gregor-data", Settings: []string{durability}}
	if err := node.Start(ctx); err != nil {
		return err
	}
	defer node.Kill()
	client, err := kgo.NewClient(kgo.SeedBrokers(*broker))
	if err != nil {
		return err
	}
	if err := writeLines(); err != nil {
		return err
	}
	chosen := strings.Split(*only, ",")
	all := slices.DeleteFunc(agents(*gregor, *connect, *flume), func(a agent) bool { return !slices.Contains(chosen, a.name) })
	results := make([][]result, len(all))
	for round := range max(*rounds, 1) {
		for i, a := range all {
			r, err := measure(ctx, kadm.NewClient(client), a, fmt.Sprint(a.name, round))
			if err != nil {
				return fmt.Errorf("%s: %w", a.name, err)
			}
			results[i] = append(results[i], r)
		}
	}
	for i, runs := range results {
		slices.SortFunc(runs, func(a, b result) int { return cmp.Compare(a.rate, b.rate) })
		r := runs[len(runs)/2]
		fmt.Printf("%-10s %9.0f lines/s (%.0f to %.0f), %5.2f µs of CPU a line, peak RSS %.0f MB, of which %.0f are program files\n",
			all[i].name, r.rate, runs[0].rate, runs[len(runs)-1].rate, r.cpu, r.peakMB, r.filesMB)
	}
	return nil
}

func writeLines() error {
	f, err := os.Create("lines.log")
	if err != nil {
		return err
	}
	w := bufio.NewWriterSize(f, 1<<20)
	for i := range *lines {
		fmt.Fprintf(w, "2026-03-01T08:00:00.000Z INFO checkout request=%012d method=GET path=/cart status=200 ms=%04d\n", i, i%9973)
	}
	return cmp.Or(w.Flush(), f.Sync(), f.Close()) // or the first agent would compete with the write-back
}

// cacheLines reads the file, so that each agent finds it in the page cache.
func cacheLines() error {
	f, err := os.Open("lines.log")
	if err != nil {
		return err
	}
	_, err = io.Copy(io.Discard, f)
	return cmp.Or(err, f.Close())
}

func measure(ctx context.Context, admin *kadm.Client, a agent, topic string) (r result, err error) {
	dir, err := os.Getwd()
	if err != nil {
		return r, err
	}
	if err := cacheLines(); err != nil {
		return r, err
	}
	values := strings.NewReplacer("$BROKER", *broker, "$DIR", dir, "$TOPIC", topic)
	for name, text := range settings {
		if err := os.WriteFile(name, []byte(values.Replace(text)), 0o600); err != nil {
			return r, err
		}
	}
	if _, err := admin.CreateTopic(ctx, 1, 1, nil, topic); err != nil {
		return r, err
	}
	var output bytes.Buffer
	cmd := exec.Command(a.command[0], a.command[1:]...)
	cmd.Stdout, cmd.Stderr = &output, &output
	running, err := process.Start(cmd)
	if err != nil {
		return r, err
	}
	r, err = watch(ctx, admin, topic, running.Pid(), *lines/a.divisor)
	running.Kill()
	if err != nil {
		return r, fmt.Errorf("%w\n%s", err, &output)
	}
	_, err = admin.DeleteTopic(ctx, topic)
	return r, err
}

func watch(ctx context.Context, admin *kadm.Client, topic string, pid int, lines int64) (result, error) {
	first, err := awaitRecords(ctx, admin, topic, lines/3)
	if err != nil {
		return result{}, err
	}
	began := time.Now()
	before, _ := proc.ClockWithoutCompilers(pid) // the second call reports an error
	last, err := awaitRecords(ctx, admin, topic, lines)
	if err != nil {
		return result{}, err
	}
	after, err := proc.ClockWithoutCompilers(pid)
	n := float64(last - first)
	return result{
		rate: n / time.Since(began).Seconds(), cpu: (after - before).Seconds() / n * 1e6,
		peakMB: proc.Status(pid, "VmHWM"), filesMB: proc.Status(pid, "RssFile"),
	}, err
}

// awaitRecords returns the number of records in a topic when it has at least so many.
func awaitRecords(ctx context.Context, admin *kadm.Client, topic string, want int64) (n int64, err error) {
	for grew := time.Now(); time.Since(grew) < await.Limit; time.Sleep(20 * time.Millisecond) {
		ends, err := admin.ListEndOffsets(ctx, topic)
		if end := ends[topic][0].Offset; err != nil || end >= want {
			return end, err
		} else if end > n {
			n, grew = end, time.Now()
		}
	}
	return n, fmt.Errorf("the topic stays at %d records", n)
}
