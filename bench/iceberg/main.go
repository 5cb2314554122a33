// SPDX-License-Identifier: Apache-2.0

//go:build linux

// Command iceberg measures iceberg-sink beside Apache's Java sink. The script run prepares its directory, and README.md has the method.
package main

import (
	"context"
	"flag"
	"fmt"
	"log"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	"gregor/bench/internal/stats"
	"gregor/bench/proc"
	"gregor/internal/testing/await"
	"gregor/internal/testing/freeport"
	"gregor/internal/testing/localgregor"
	"gregor/internal/testing/process"
)

var (
	gregor  = flag.String("gregor", "", "the program")
	dir     = flag.String("dir", "", "directory with the plug-ins iceberg and avro installed in java")
	records = flag.Int("records", 50_000, "records of the small topic; the large one has ten times as many")
	rounds  = flag.Int("rounds", 3, "rounds for each side and topic, after one that warms the worker up")
	heap    = flag.String("heap", "512m", "the Java worker's largest heap")
	java    = flag.Bool("java", true, "whether to run Apache's sink")
)

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

func path(names ...string) string { return filepath.Join(*dir, filepath.Join(names...)) }

func start(name, program string, args ...string) *process.Process {
	cmd := exec.Command(program, args...)
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	return must(process.StartWithLog(cmd, path(name+".log")))
}

// cluster is a broker with a registry.
type cluster struct{ broker, registry string }

// sample is the cost of one table.
type sample struct{ cpu, seconds, megabytes float64 }

func main() {
	flag.Parse()
	*dir = must(filepath.Abs(*dir))
	registry := must(freeport.Addr())
	c := cluster{broker: must(freeport.Addr()), registry: "http://" + registry}
	node := localgregor.Node{
		Program: *gregor, Addr: c.broker, DataDir: must(os.MkdirTemp(*dir, "data")), Flags: []string{"--with", "registry"},
		Settings: []string{"registry.listeners=" + c.registry, "group.initial.rebalance.delay.ms=0", "gregor.durable=false"},
		LogFile:  path("broker.log"), Spawn: proc.StartTied,
	}
	check(node.Start(context.Background()))
	defer node.Kill()

	topics := []topic{{"small", *records}, {"large", 10 * *records}}
	for _, t := range topics {
		c.fill(t)
	}

	sides := []*side{c.gregorSide("append"), c.gregorSide("upsert")}
	if *java {
		sides = append(sides, c.javaSide())
	}
	samples := map[string][]sample{}
	for _, s := range sides {
		defer s.Kill()
		s.load(topics[0])
	}
	for range *rounds {
		for _, t := range topics {
			for _, s := range sides {
				samples[s.name+t.name] = append(samples[s.name+t.name], s.load(t))
			}
		}
	}

	fmt.Println("| Sink | Records | CPU seconds (range) | Seconds | Table, MB | Peak memory, MB |\n|---|---|---|---|---|---|")
	for _, s := range sides {
		for _, t := range topics {
			var cpu, seconds, megabytes []float64
			for _, one := range samples[s.name+t.name] {
				cpu = append(cpu, one.cpu)
				seconds = append(seconds, one.seconds)
				megabytes = append(megabytes, one.megabytes)
			}
			fmt.Printf("| %s | %d | %.2f (%.2f–%.2f) | %.1f | %.0f | %.0f |\n", s.name, t.records, stats.Median(cpu), slices.Min(cpu),
				slices.Max(cpu), stats.Median(seconds), stats.Median(megabytes), proc.Status(s.Pid(), "VmHWM"))
		}
	}
}

// load lets a new connector write a topic to a new table. The worker runs only meanwhile, so that it does not disturb the others.
func (s *side) load(t topic) sample {
	check(s.Signal(syscall.SIGCONT))
	check(await.Listener(await.Limit, s.address))
	s.tables++
	name, warehouse := fmt.Sprint(s.id, s.tables), must(os.MkdirTemp(*dir, "warehouse"))
	table := filepath.Join(warehouse, "bench", "events")

	before, began := must(proc.CPU(s.Pid())), time.Now()
	s.manage(append([]string{"apply", name, "topics=" + t.name}, s.settings(name, warehouse)...)...)
	check(await.Success(await.Limit, func() error {
		if rows := rowsIn(table); rows != t.records {
			return fmt.Errorf("the table of %s has %d of %d rows; see %s.log", s.name, rows, t.records, s.id)
		}
		return nil
	}))
	result := sample{cpu: must(proc.CPU(s.Pid())) - before, seconds: time.Since(began).Seconds()}

	s.manage("delete", name)
	check(s.Signal(syscall.SIGSTOP))
	result.megabytes = megabytesIn(table)
	check(os.RemoveAll(warehouse))
	log.Printf("%s, %d records: %+v, peak %.0f MB", s.name, t.records, result, proc.Status(s.Pid(), "VmHWM"))
	return result
}
