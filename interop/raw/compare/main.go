// SPDX-License-Identifier: Apache-2.0

// Command compare sends the same requests to Apache Kafka and to Gregor, and prints the
// differences between their responses that are not in the table of package raw.
//
//	go run ./interop/raw/compare -libs kafka/libs -gregor bin/gregor -seed 7
package main

import (
	"errors"
	"flag"
	"fmt"
	"maps"
	"os"
	"slices"
	"time"

	"gregor/interop/raw"
)

func main() {
	libs := flag.String("libs", "", "directory with the jars of Apache Kafka 4.4")
	gregor := flag.String("gregor", "bin/gregor", "program to compare with it")
	seed := flag.Uint64("seed", 1, "what unusual requests to choose")
	each := flag.Int("each", 10, "requests for each version of each API")
	flag.Parse()
	if err := run(*libs, *gregor, *seed, *each); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func run(libs, gregor string, seed uint64, each int) error {
	dir, err := os.MkdirTemp("", "gregor-raw")
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(dir) }()
	began := time.Now()
	k, err := raw.StartKafka(libs, dir)
	if err != nil {
		return err
	}
	defer k.Stop()
	g, err := raw.StartGregor(gregor, dir)
	if err != nil {
		return err
	}
	defer g.Stop()
	if err := errors.Join(k.Await(5*time.Minute), g.Await(time.Minute)); err != nil {
		return err
	}
	started := time.Now()
	seen, examples := map[string]int{}, map[string]string{}
	r := raw.Run{Kafka: k.Broker, Gregor: g.Broker, Differ: func(d raw.Difference) {
		kind := d.Kind()
		seen[kind]++
		if seen[kind] == 1 {
			examples[kind] = d.String()
		}
	}}
	err = r.Compare(seed, each)
	for _, kind := range slices.Sorted(maps.Keys(seen)) {
		fmt.Printf("%4d %.1500s\n", seen[kind], examples[kind])
	}
	for _, e := range r.Unused() {
		fmt.Printf("not found: %s %s: %s\n", e.API.Name(), e.Path, e.Reason)
	}
	fmt.Printf("%d requests in %v (start: %v), %d kinds of differences that are not in the table\n",
		r.Requests(), time.Since(started).Round(time.Second), started.Sub(began).Round(time.Second), len(seen))
	if err == nil && len(seen) > 0 {
		err = errors.New("the brokers differ")
	}
	return err
}
