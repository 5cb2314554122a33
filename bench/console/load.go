// SPDX-License-Identifier: Apache-2.0

package main

import (
	"cmp"
	"context"
	"fmt"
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
func (c *cluster) produce(ctx context.Context, window, period time.Duration, topics int) []float64 {
	took, began := make([]float64, window/period), time.Now()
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
		u.cpu[i] = must(proc.CPU(n.Pid()))
	}
	c.produce(ctx, *window, time.Second/busyTopics, busyTopics)
	for i, n := range c.nodes {
		u.cpu[i] = 100 * (must(proc.CPU(n.Pid())) - u.cpu[i]) / time.Since(began).Seconds()
	}
	u.resident, u.heap = proc.Status(c.nodes[0].Pid(), "RssAnon"), c.liveHeap(0)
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
		must(c.post(ctx, "records/search", search)) // fills the page cache, and uses up the budget's burst
		began := time.Now()
		for range passes {
			must(c.post(ctx, "records/search", search))
		}
		rates = append(rates, float64(passes*searchedRecords*len(order))/1e6/time.Since(began).Seconds())
	}
	report("values searched without a match: for a word, by a field", "64 MB/s with framing", "%.0f MB/s", rates)
}
