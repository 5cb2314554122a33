// SPDX-License-Identifier: Apache-2.0

package main

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/bench/proc"
)

// settling is the time from opening pages until they are measured as open.
const settling = 5 * time.Second

// produce writes a record in each period of the window, without waiting for earlier ones. It returns their
// latencies in ms.
func (c *cluster) produce(ctx context.Context, period time.Duration, topics int) []float64 {
	took, began := make([]float64, *window/period), time.Now()
	var pending sync.WaitGroup
	failures := make([]error, len(took))
	for i := range took {
		time.Sleep(time.Until(began.Add(time.Duration(i) * period)))
		sent := time.Now()
		pending.Add(1)
		c.client.Produce(ctx, &kgo.Record{Topic: topicName(i % topics), Value: make([]byte, 500+i%499)}, func(_ *kgo.Record, err error) {
			took[i], failures[i] = time.Since(sent).Seconds()*1000, err
			pending.Done()
		})
	}
	pending.Wait()
	check(cmp.Or(failures...))
	return took
}

// usage is that of the nodes while the busy topics are written.
type usage struct {
	cpu            [3]float64 // percent of a core
	heap, resident float64    // of the console's node, MB
}

func (c *cluster) usage(ctx context.Context) (u usage) {
	began := time.Now()
	for i, n := range c.nodes {
		u.cpu[i] = must(proc.CPU(n.Process.Pid))
	}
	c.produce(ctx, time.Second/busyTopics, busyTopics)
	for i, n := range c.nodes {
		u.cpu[i] = 100 * (must(proc.CPU(n.Process.Pid)) - u.cpu[i]) / time.Since(began).Seconds()
	}
	u.resident, u.heap = proc.Status(c.nodes[0].Process.Pid, "RssAnon"), c.liveHeap(0)
	return u
}

// liveHeap collects a node's garbage, and returns the rest in MB.
func (c *cluster) liveHeap(node int) (size float64) {
	_, rest, _ := strings.Cut(c.get(node, "/debug/pprof/heap?gc=1&debug=1"), "# HeapAlloc = ")
	must(fmt.Sscan(rest, &size))
	return size / 1e6
}

func measureCost(ctx context.Context, c *cluster) {
	c.awaitIdleConsole(ctx)
	// Go collects garbage at least every two minutes, which would fall into one of the windows by chance.
	collect := func() {
		for i := range c.nodes {
			c.liveHeap(i)
		}
	}
	c.usage(ctx) // a node that has just started has not begun its periodic work
	collect()
	before := c.usage(ctx)
	shown, closePage := context.WithCancel(ctx)
	tab := c.openTopics(shown)
	time.Sleep(settling)
	collect()
	received := inPage(tab, "received")
	c.profile("cost", *window)
	open := c.usage(ctx)
	report("an open page receives", "5 KB/s", "%.2f KB/s", (inPage(tab, "received")-received)/1000/window.Seconds())
	closePage()
	c.awaitIdleConsole(ctx)
	collect()
	closed := c.usage(ctx)
	report("CPU of the nodes, % of a core: before, open, closed", "2 more, 0 more", "%.1f, %.1f, %.1f", before.cpu, open.cpu, closed.cpu)
	report("live heap of its node: before, open, closed", "20 MB more, 0 more", "%.0f, %.0f, %.0f MB", before.heap, open.heap, closed.heap)
	report("resident memory of its node: before, open, closed", "20 MB more", "%.0f, %.0f, %.0f MB", before.resident, open.resident, closed.resident)
}

const (
	wordSearch  = `{"topic":"searched","filter":"absent"}`
	fieldSearch = `{"topic":"searched","filter":"value.total > 1000"}`
	topicsPage  = `{"views":[{"route":"status","input":{}},{"route":"topics","input":{},"query":{"sort":"-written","count":73}}]}`
)

func measureSearch(ctx context.Context, c *cluster) {
	const passes = 4
	var rates []float64
	for _, search := range []string{wordSearch, fieldSearch} {
		check(c.post(ctx, "records/search", search)) // fills the page cache, and uses up the budget's burst
		began := time.Now()
		for range passes {
			check(c.post(ctx, "records/search", search))
		}
		rates = append(rates, float64(passes*searchedRecords*len(order))/1e6/time.Since(began).Seconds())
	}
	report("values searched without a match: for a word, by a field", "64 MB/s with framing", "%.0f MB/s", rates)
}

// maxStolen is the share of a core that the host may withhold in a round of the row latency. More than that
// changes the percentiles more than the console does.
const maxStolen = 0.02

// measureLatency has the producer of kbench's row lat. The pages are event streams without a browser, whose
// work belongs to other machines.
func measureLatency(ctx context.Context, c *cluster) {
	var alone, loaded []float64 // of all rounds, since one garbage collection decides the percentile of a single one
	produce := func() (took []float64, stolen float64) {
		before := proc.Stolen()
		return c.produce(ctx, time.Millisecond, 1), (proc.Stolen() - before) / window.Seconds()
	}
	began, others := time.Now(), c.otherCPU()
	for counted, repeated := 0, 0; counted < *rounds; {
		c.awaitIdleConsole(ctx)
		without, stolen := produce()
		busy, rest := context.WithCancel(ctx)
		for range *pages {
			go c.repeat(busy, "stream", topicsPage)
		}
		for range *searches {
			go c.repeat(busy, "records/search", wordSearch)
		}
		time.Sleep(settling)
		c.profile("latency", *window)
		with, stolenWith := produce()
		c.saveHeap()
		rest()
		fmt.Printf("p99 of a round: %.2f, %.2f ms; the host withheld %.0f, %.0f %% of a core\n", percentile(without, 99), percentile(with, 99), 100*stolen, 100*stolenWith)
		if max(stolen, stolenWith) > maxStolen && repeated < *rounds {
			repeated++
			continue
		}
		alone, loaded, counted = append(alone, without...), append(loaded, with...), counted+1
	}
	report("CPU of other programs meanwhile", "none", "%.0f %% of a core", 100*(c.otherCPU()-others)/time.Since(began).Seconds())
	for _, p := range []int{50, 95, 99} {
		with, without := percentile(loaded, p), percentile(alone, p)
		report(fmt.Sprintf("producer's p%d: alone, with %d pages and %d searches", p, *pages, *searches), "1.1 times for p99", "%.2f, %.2f ms: %.2f times", without, with, with/without)
	}
}

// otherCPU returns the seconds that neither the nodes nor this program have used.
func (c *cluster) otherCPU() float64 {
	seconds := proc.Busy() - must(proc.CPU(os.Getpid()))
	for _, n := range c.nodes {
		seconds -= must(proc.CPU(n.Process.Pid))
	}
	return seconds
}

func (c *cluster) repeat(ctx context.Context, route, input string) {
	for ctx.Err() == nil {
		if err := c.post(ctx, route, input); err != nil && ctx.Err() == nil {
			fmt.Fprintln(os.Stderr, err)
			time.Sleep(time.Second)
		}
	}
}
