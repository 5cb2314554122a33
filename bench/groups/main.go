// SPDX-License-Identifier: Apache-2.0

// groups measures work queues (share groups, RabbitMQ's quorum queues) and the cost of many
// consumer groups, on servers that bench/run has started.
package main

import (
	"flag"
	"fmt"
	"log"
	"slices"
	"time"

	"gregor/bench/proc"
)

// server is a running broker.
type server struct {
	name, addr string
	pid        int
	open       func(addr, name string) queue
}

func (s *server) cpu() float64 { return must(proc.CPU(s.pid)) }

func main() {
	servers := []*server{
		{name: "gregor", open: openShareGroup}, {name: "kafka", open: openShareGroup}, {name: "rabbitmq", open: openQuorumQueue},
	}
	for _, s := range servers {
		flag.StringVar(&s.addr, s.name, "", "address; without it, the server is left out")
		flag.IntVar(&s.pid, s.name+"-pid", 0, "process id")
	}
	rounds := flag.Int("rounds", 3, "rounds, after one that is not counted")
	length := flag.Duration("time", 5*time.Second, "how long a round produces")
	size := flag.Int("size", 1024, "bytes of a message")
	groups := flag.Int("groups", 1000, "consumer groups of 10 members at the first server")
	flag.Parse()
	servers = slices.DeleteFunc(servers, func(s *server) bool { return s.addr == "" })
	if len(servers) == 0 || *rounds < 1 {
		log.Fatal("a server and one round are needed; see -help")
	}

	var loads []*load
	for _, s := range servers {
		loads = append(loads, startLoad(s.open(s.addr, fmt.Sprint("jobs-", time.Now().UnixNano())), *size))
	}
	rates, costs := make([][]float64, len(servers)), make([][]float64, len(servers))
	for round := range *rounds + 1 {
		for i, s := range servers {
			cpu, began := s.cpu(), time.Now()
			n := float64(loads[i].pass(*length))
			rate, cost := n/time.Since(began).Seconds(), (s.cpu()-cpu)/n*1e6
			log.Printf("round %d %-8s %8.0f messages/s %6.1f µs", round, s.name, rate, cost)
			if round > 0 {
				rates[i], costs[i] = append(rates[i], rate), append(costs[i], cost)
			}
		}
	}
	for i, s := range servers {
		fmt.Printf("%-8s %8.0f messages/s, %6.1f µs of the server's CPU a message, peak RSS %.0f MB\n",
			s.name, median(rates[i]), median(costs[i]), proc.Status(s.pid, "VmHWM"))
	}
	if *groups > 0 {
		manyGroups(servers[0], *groups)
	}
}

func median(v []float64) float64 { return slices.Sorted(slices.Values(v))[len(v)/2] }

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func must[T any](v T, err error) T {
	check(err)
	return v
}
