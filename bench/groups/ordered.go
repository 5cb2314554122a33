// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"gregor/bench/internal/stats"
)

const (
	jobWorkers = 32
	jobTime    = 200 * time.Millisecond
	slowTime   = 5 * time.Second
	// joinTime covers two heartbeats, after which all members of a group have their partitions.
	joinTime = 11 * time.Second
)

// A job makes its worker sleep.
type job struct {
	number, key int
	length      time.Duration
}

// A jobSide is one way to pass jobs to workers.
type jobSide struct {
	name      string
	unordered bool
	// start runs workers that report to the tally until ctx ends, and returns the function that sends jobs.
	start func(ctx context.Context, queue string, t *tally) (send func(job))
}

// A jobLoad describes the jobs of one comparison.
type jobLoad struct {
	title string
	keys  int
	// usual is the length of 99 jobs in a hundred, and rare that of the remaining one.
	usual, rare time.Duration
	// perSecond is the number of jobs for each second of the measurement. Unless they are paced, all are sent before it.
	perSecond int
	paced     bool
}

func compareOrdered(servers []*server) {
	addr := servers[0].addr
	sides := []jobSide{
		{name: "share group, order=key", start: shareWorkers(addr, "key", jobWorkers, oneAtATime...)},
		{name: "share group, no order", start: shareWorkers(addr, "none", jobWorkers, oneAtATime...), unordered: true},
		{name: "consumer group, 1 partition", start: groupWorkers(addr, 1)},
		{name: "consumer group, 32 partitions", start: groupWorkers(addr, jobWorkers)},
	}
	for _, s := range servers {
		if s.name == "activemq" {
			sides = append(sides, jobSide{name: s.name + ", message groups", start: jmsWorkers(s)})
		}
	}

	jobLoad{title: "a backlog of jobs of 200 ms", keys: 200, usual: jobTime, rare: jobTime, perSecond: 320}.compare(sides)
	jobLoad{title: "a backlog; one job in 100 takes 5 s", keys: 200, usual: jobTime, rare: slowTime, perSecond: 320}.compare(sides)
	jobLoad{
		title: "60 new jobs a second; one in 100 takes 5 s", keys: 200, usual: jobTime, rare: slowTime, perSecond: 60, paced: true,
	}.compare(sides)
	jobLoad{title: "a backlog of instant jobs, and franz-go's default options", keys: 1, perSecond: 10_000}.compare([]jobSide{
		{name: "order=key, 1 worker", start: shareWorkers(addr, "key", 1)},
		{name: "order=key, 4 workers", start: shareWorkers(addr, "key", 4)},
	})
}

// compare runs the sides at the same time, because their workers mostly sleep.
func (l jobLoad) compare(sides []jobSide) {
	results := make([]string, len(sides))
	var running sync.WaitGroup
	for i, side := range sides {
		running.Go(func() { results[i] = l.measure(side, fmt.Sprint("ordered-", i, "-", time.Now().UnixNano())) })
	}
	running.Wait()

	fmt.Printf("== %s (keys: %d)\n", l.title, l.keys)
	for i, side := range sides {
		fmt.Printf("%-30s %s\n", side.name, results[i])
	}
}

func (l jobLoad) measure(side jobSide, queue string) string {
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	t := &tally{lastOfKey: map[int]*jobState{}}
	send := side.start(ctx, queue, t)
	time.Sleep(joinTime)

	var result string
	l.produce(t, send)
	time.Sleep(time.Second)
	if l.paced {
		time.Sleep(slowTime)
		result = t.waits()
	} else {
		result = t.rates()
	}

	_, early := t.counts()
	if early > 0 && !side.unordered {
		check(fmt.Errorf("%s: %d jobs began before their predecessors had ended", side.name, early))
	}
	return fmt.Sprintf("%s, %d out of order", result, early)
}

// produce gives every side the same jobs.
func (l jobLoad) produce(t *tally, send func(job)) {
	random, began := rand.New(rand.NewPCG(1, 1)), time.Now()
	for number := range int(float64(l.perSecond) * (1 + float64(*rounds)*length.Seconds())) {
		j := job{number, random.IntN(l.keys), l.usual}
		if number%100 == 50 {
			j.length = l.rare
		}
		if l.paced {
			time.Sleep(time.Until(began.Add(time.Duration(number) * time.Second / time.Duration(l.perSecond))))
		}
		t.add(j)
		send(j)
	}
}

// A tally follows the jobs of one side.
type tally struct {
	mu           sync.Mutex
	jobs         []*jobState // by number
	lastOfKey    map[int]*jobState
	ended, early int
}

type jobState struct {
	predecessor *jobState
	sent, began time.Time
	ended       bool
}

func (t *tally) add(j job) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.lastOfKey[j.key] = &jobState{predecessor: t.lastOfKey[j.key], sent: time.Now()}
	t.jobs = append(t.jobs, t.lastOfKey[j.key])
}

func (t *tally) begin(number int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	j := t.jobs[number]
	j.began = time.Now()
	if j.predecessor != nil && !j.predecessor.ended {
		t.early++
	}
}

func (t *tally) end(number int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if !t.jobs[number].ended {
		t.jobs[number].ended = true
		t.ended++
	}
}

func (t *tally) counts() (ended, early int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.ended, t.early
}

// rates watches the workers for all rounds.
func (t *tally) rates() string {
	var rates []float64
	for range *rounds {
		before, _ := t.counts()
		began := time.Now()
		time.Sleep(*length)
		after, _ := t.counts()
		rates = append(rates, float64(after-before)/time.Since(began).Seconds())
	}
	return fmt.Sprintf("%6.1f jobs/s (%.1f to %.1f)", stats.Median(rates), slices.Min(rates), slices.Max(rates))
}

// waits describes the times from sending to beginning. A job that has not begun counts with its wait so far.
func (t *tally) waits() string {
	t.mu.Lock()
	defer t.mu.Unlock()
	var waits []int64
	for _, j := range t.jobs {
		wait := j.began.Sub(j.sent)
		if j.began.IsZero() {
			wait = time.Since(j.sent)
		}
		waits = append(waits, wait.Milliseconds())
	}

	slices.Sort(waits)
	n := len(waits)
	return fmt.Sprintf("waits of %d ms (median), %d ms (p95), %d ms (p99), %d of %d unfinished",
		waits[n/2], waits[n*95/100], waits[n*99/100], n-t.ended, n)
}
