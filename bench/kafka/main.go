// SPDX-License-Identifier: Apache-2.0

// Command kafka measures Gregor beside Apache Kafka and BookKeeper. The script run prepares and starts it; see ../README.md.
package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"log"
	"os"
	"os/signal"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"syscall"

	"gregor/bench/kafka/report"
	"gregor/bench/kafka/volume"
)

func main() {
	log.SetFlags(log.Ltime)
	if len(os.Args) > 1 && os.Args[1] == serveVolume {
		if err := volume.Serve(os.Args[2:]); err != nil {
			log.Fatal(err)
		}
		return
	}

	o, err := parseOptions(os.Args[1:], os.Getenv, os.Stderr)
	if errors.Is(err, flag.ErrHelp) {
		return
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(2)
	}
	if err := run(o); err != nil {
		log.Fatal(err)
	}
}

func run(o options) error {
	switch {
	case o.list && len(o.tuned) > 0:
		for _, c := range o.tuned {
			fmt.Println(strings.TrimSpace(fmt.Sprintf("%-80s %s", c.fullName(), c.settings)))
		}
		return nil
	case o.list:
		for _, r := range rows {
			fmt.Printf("%-16s %s\n", r.name, r.description)
		}
		for _, s := range selections {
			fmt.Printf("%-16s The same as %s.\n", s.name, s.rows)
		}
		fmt.Println("\nThe events of a working day:")
		for _, e := range events {
			fmt.Printf("%-16s %s\n", e.name, e.description)
		}
		return nil
	case o.render != "":
		return renderAgain(strings.Split(o.render, ","), o.out)
	}
	// No signal may end the program at once, not even that of a closed pipe, because mounts and data must be removed.
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
	defer stop()
	signal.Ignore(syscall.SIGPIPE)
	return measure(ctx, o)
}

// measure saves the results after each row, so that an interrupted run keeps what it has measured.
func measure(ctx context.Context, o options) error {
	parent, err := filepath.Abs(cmp.Or(o.dir, os.TempDir())) // Kafka knows its log directories by their absolute paths.
	if err != nil {
		return err
	}
	dir, err := os.MkdirTemp(parent, "bench-kafka-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	results, err := describeRun(o, dir)
	if err != nil {
		return err
	}
	if err := os.MkdirAll(o.out, 0o755); err != nil {
		return err
	}
	if len(o.tuned) > 0 {
		return measureTuned(ctx, o, dir, results)
	}

	failures := 0
	record := func(row report.Row) error {
		fmt.Printf("\n%s@%s\n\n%s\n", row.Name, row.Setup().Suffix(), report.Table(row))
		for _, side := range row.Sides {
			if side.Failure != "" {
				failures++
			}
		}
		results.Rows = append(results.Rows, row)
		return save(results, o.out)
	}
	clients := newClients(o.java)
	defer clients.stop()
	for _, p := range o.plans {
		if err := runPlan(ctx, o, p, dir, clients, record); err != nil {
			return err
		}
	}
	log.Printf("the results are in %s", o.out)
	if failures > 0 {
		return fmt.Errorf("failed measurements: %d", failures)
	}
	return nil
}

func save(results report.Results, dir string) error {
	text, err := json.MarshalIndent(results, "", " ")
	if err != nil {
		return err
	}
	if err := os.WriteFile(filepath.Join(dir, "results.json"), append(text, '\n'), 0o644); err != nil {
		return err
	}
	return render(dir, results)
}

// render writes the ranges of all runs, and the details and plots of the first.
func render(dir string, runs ...report.Results) error {
	ranges, err := report.Ranges(runs)
	if err != nil {
		return err
	}

	files := runs[0].Plots()
	files["results.md"] = runs[0].Markdown()
	files["ranges.md"] = ranges
	for name, text := range files {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644); err != nil {
			return err
		}
	}
	return nil
}

func renderAgain(files []string, dir string) error {
	var runs []report.Results
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			return err
		}
		var results report.Results
		if err := json.Unmarshal(text, &results); err != nil {
			return fmt.Errorf("%s: %w", file, err)
		}
		if len(results.Rows) == 0 {
			return fmt.Errorf("%s has no results", file)
		}
		if slices.ContainsFunc(runs, func(other report.Results) bool { return reflect.DeepEqual(other, results) }) {
			return fmt.Errorf("%s has the same run as an earlier file", file)
		}
		runs = append(runs, results)
	}

	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	return render(dir, runs...)
}
