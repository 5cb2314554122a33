// SPDX-License-Identifier: Apache-2.0

// groups measures work queues (share groups, RabbitMQ's quorum queues, ActiveMQ's queues) and the cost of many
// consumer groups. It starts Gregor, and the script run starts the other servers.
package main

import (
	"context"
	"flag"
	"fmt"
	"log"
	"path/filepath"
	"slices"
	"time"

	"gregor/bench/internal/stats"
	"gregor/bench/proc"
	"gregor/internal/testing/freeport"
	"gregor/internal/testing/localgregor"
)

// server is a running broker.
type server struct {
	name, addr string
	pid        int
	jvm        bool
	startLoad  func(s *server, queueName string, size int) passer
	load       passer
}

func (s *server) cpu() float64 { return must(proc.ClockWithoutCompilers(s.pid)).Seconds() }

// passer passes messages through one queue.
type passer interface {
	// pass produces for some time, with at most backlog messages that are not consumed. It returns their number when all are.
	pass(length time.Duration, backlog int) int
}

var (
	program = flag.String("gregor", "", "the program")
	dir     = flag.String("dir", "", "a temporary directory")
	rounds  = flag.Int("rounds", 3, "rounds, after one that is not counted")
	length  = flag.Duration("time", 5*time.Second, "how long a round produces")
	warm    = flag.Duration("warm", 20*time.Second, "how long a JVM is loaded before its first round")
	size    = flag.Int("size", 1024, "bytes of a message, at least 8")
	groups  = flag.Int("groups", 1000, "consumer groups of 10 members at Gregor")
	ordered = flag.Bool("ordered", false, "measure jobs that must keep the order of each key, instead of all else")
)

func main() {
	servers := []*server{
		{name: "kafka", jvm: true, startLoad: loadOn(openShareGroup)},
		{name: "rabbitmq", startLoad: loadOn(openQuorumQueue)},
		{name: "activemq", jvm: true, startLoad: startJMSLoad},
		{name: "artemis", jvm: true, startLoad: startJMSLoad},
	}
	for _, s := range servers {
		flag.StringVar(&s.addr, s.name, "", "address; without it, the server is left out")
		flag.IntVar(&s.pid, s.name+"-pid", 0, "process id")
	}
	flag.Parse()
	servers = slices.DeleteFunc(servers, func(s *server) bool { return s.addr == "" })
	if *program == "" || *rounds < 1 || *size < 8 {
		log.Fatal("-gregor, one round and 8 bytes are needed; see -help")
	}

	node := localgregor.Node{Program: *program, Addr: must(freeport.Addr()), DataDir: filepath.Join(*dir, "gregor"), Spawn: proc.StartTied}
	check(node.Start(context.Background())) // The node ends with this program, because the clients keep running until then.
	servers = slices.Insert(servers, 0, &server{name: "gregor", addr: node.Addr, pid: node.Pid(), startLoad: loadOn(openShareGroup)})

	if *ordered {
		compareOrdered(servers)
		return
	}

	for _, s := range servers {
		s.load = s.startLoad(s, fmt.Sprint("jobs-", time.Now().UnixNano()), *size)
		s.load.pass(time.Millisecond, 1) // This waits until a consumer has joined.
		if s.jvm {
			s.load.pass(*warm, maxBacklog)
		}
	}
	compare(servers, maxBacklog)
	compare(servers, 1)
	if *groups > 0 {
		manyGroups(servers[0], *groups)
	}
}

func compare(servers []*server, backlog int) {
	for _, s := range servers {
		s.load.pass(*length, backlog)
	}
	rates, costs := make([][]float64, len(servers)), make([][]float64, len(servers))
	for range *rounds {
		for i, s := range servers {
			cpu, began := s.cpu(), time.Now()
			n := float64(s.load.pass(*length, backlog))
			rates[i] = append(rates[i], n/time.Since(began).Seconds())
			costs[i] = append(costs[i], (s.cpu()-cpu)/n*1e6)
		}
	}
	fmt.Printf("== a queue with at most %d messages under way\n", backlog)
	for i, s := range servers {
		fmt.Printf("%-8s %8.0f messages/s (%.0f to %.0f), %6.1f µs of the server's CPU a message, peak RSS %.0f MB\n",
			s.name, stats.Median(rates[i]), slices.Min(rates[i]), slices.Max(rates[i]), stats.Median(costs[i]), proc.Status(s.pid, "VmHWM"))
	}
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func must[T any](v T, err error) T {
	check(err)
	return v
}
