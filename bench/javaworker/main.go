// SPDX-License-Identifier: Apache-2.0

//go:build linux

// Command javaworker measures what supervision costs a Java connector, and what the feature costs a server without a
// plug-in. The script run prepares its directory.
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

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/bench/internal/stats"
	"gregor/bench/proc"
	"gregor/internal/service/connect/jvm"
	"gregor/internal/testing/await"
	"gregor/internal/testing/freeport"
	"gregor/internal/testing/localgregor"
	"gregor/internal/testing/process"
)

var (
	gregor   = flag.String("gregor", "", "the program")
	dir      = flag.String("dir", "", "directory with the plug-in installed in java")
	rounds   = flag.Int("rounds", 7, "rounds for each worker, after a longer one that warms it up")
	length   = flag.Duration("length", 2*time.Second, "length of a round")
	baseline = flag.String("baseline", "", "another gregor: compare start time and memory without a plug-in instead")
)

func main() {
	flag.Parse()
	if *baseline != "" {
		compareStarts()
	} else {
		compareThroughput()
	}
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

func path(name string) string { return filepath.Join(*dir, name) }

func startServer(program, broker, worker, plugins string) *localgregor.Node {
	node := &localgregor.Node{
		Program: program, Addr: broker, DataDir: must(os.MkdirTemp(*dir, "data")), Flags: []string{"--with", "connect"},
		Settings: []string{
			"connect.listeners=http://" + worker, "gregor.connect.java.dir=" + plugins, "gregor.connect.spool.dir=" + *dir,
			"group.initial.rebalance.delay.ms=0",
		},
		LogFile: path("server.log"), Spawn: proc.StartTied,
	}
	check(node.Start(context.Background()))
	return node
}

// startByHand gives the worker the heap, the converters and the interval of commits that the supervised one has.
func startByHand(broker, worker string) *process.Process {
	properties := map[string]string{
		"bootstrap.servers": broker, "listeners": "http://" + worker, "group.id": "hand", "offset.flush.interval.ms": "5000",
		"plugin.path": path("java/plugins"), "plugin.discovery": "service_load",
	}
	for _, kind := range []string{"config", "offset", "status"} {
		properties[kind+".storage.topic"] = "hand-" + kind
		properties[kind+".storage.replication.factor"] = "1"
	}
	for _, part := range []string{"key", "value"} {
		properties[part+".converter"] = "org.apache.kafka.connect.json.JsonConverter"
		properties[part+".converter.schemas.enable"] = "false"
	}

	var file []byte
	for name, value := range properties {
		file = fmt.Appendf(file, "%s=%s\n", name, value)
	}
	check(os.WriteFile(path("hand.properties"), file, 0o600))

	java := must(jvm.Find(context.Background(), ""))
	cmd := exec.Command(java.Path, "-Xmx512m", "-cp", path("java/worker/*"),
		"org.apache.kafka.connect.cli.ConnectDistributed", path("hand.properties"))
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	return must(process.StartWithLog(cmd, path("hand.log")))
}

func compareThroughput() {
	broker := must(freeport.Addr())
	workers := []string{must(freeport.Addr()), must(freeport.Addr())}
	defer startServer(*gregor, broker, workers[0], path("java")).Kill()
	defer startByHand(broker, workers[1]).Kill()
	admin := must(kadm.NewOptClient(kgo.SeedBrokers(broker)))
	defer admin.Close()

	for side, worker := range workers {
		check(await.Listener(await.Limit, worker))
		measureRound(admin, worker, fmt.Sprint("warm-", side), 4**length)
	}

	var rates [2][]float64
	for round := range *rounds {
		for turn := range workers {
			side := (round + turn) % 2
			rates[side] = append(rates[side], measureRound(admin, workers[side], fmt.Sprint("round-", round, "-", side), *length)/1000)
		}
	}
	printComparison("thousand records/s", "supervised", "by hand", rates)
}

// measureRound returns by how many records a second the topic of a new connector grows.
func measureRound(admin *kadm.Client, worker, name string, length time.Duration) float64 {
	ctx := context.Background()
	size := func() int64 {
		ends := must(admin.ListEndOffsets(ctx, name))
		check(ends.Error())
		return ends[name][0].Offset
	}

	must(admin.CreateTopic(ctx, 1, 1, nil, name))
	manage(worker, "apply", name, "connector.class=example.NumbersConnector", "count=1000000000000")
	check(await.Success(await.Limit, func() error {
		if size() < 10_000 {
			return fmt.Errorf("connector %s does not write", name)
		}
		return nil
	}))

	first, began := size(), time.Now()
	time.Sleep(length)
	rate := float64(size()-first) / time.Since(began).Seconds()
	log.Printf("%s: %.0f records/s", name, rate)

	// The producer's backlog must not reach into the next round.
	manage(worker, "delete", name)
	for last := int64(0); last != size(); time.Sleep(200 * time.Millisecond) {
		last = size()
	}
	must(admin.DeleteTopic(ctx, name))
	return rate
}

func manage(worker string, args ...string) {
	check(await.Success(await.Limit, func() error {
		output, err := exec.Command(*gregor, slices.Concat([]string{"connect"}, args, []string{"--url", worker})...).CombinedOutput()
		if err != nil {
			return fmt.Errorf("%w: %s", err, output)
		}
		return nil
	}))
}

// compareStarts counts CPU time, which depends less on the disk and on other programs than the time on the clock does.
func compareStarts() {
	var cpu, memory [2][]float64
	for range *rounds {
		for side, program := range []string{*gregor, *baseline} {
			worker := must(freeport.Addr())
			server := startServer(program, must(freeport.Addr()), worker, path("none"))
			check(await.Listener(time.Minute, worker))
			time.Sleep(*length)

			cpu[side] = append(cpu[side], must(proc.Clock(server.Pid())).Seconds()*1000)
			memory[side] = append(memory[side], proc.Status(server.Pid(), "VmRSS"))
			server.Kill()
		}
	}
	printComparison("CPU ms for the start and "+length.String()+" of idling", "this", "baseline", cpu)
	printComparison("resident MB", "this", "baseline", memory)
}

func printComparison(unit, first, second string, samples [2][]float64) {
	fmt.Println(unit)
	for side, name := range []string{first, second} {
		s := samples[side]
		fmt.Printf("  %-10s median %7.1f, from %7.1f to %7.1f\n", name, stats.Median(s), slices.Min(s), slices.Max(s))
	}
	fmt.Printf("  ratio of the medians %.2f\n", stats.Median(samples[0])/stats.Median(samples[1]))
}
