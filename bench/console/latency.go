// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"regexp"
	"runtime/debug"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"gregor/bench/internal/stats"
	"gregor/bench/proc"
)

const (
	// The host's speed changes within a minute by more than the console changes the latency, so the turns are short.
	turn        = 7200 * time.Millisecond // two snapshots at the default size
	openingTime = time.Second
	maxStolen   = 0.02 // the share of a core that the host may withhold in an undisturbed turn
)

// pair has the latencies of a turn without the console and of the next one with it.
type pair struct {
	alone, loaded []float64
	disturbed     bool
}

// measureLatency has a producer of single records, which never stops. The pages are event streams without a
// browser, whose work belongs to other machines.
func measureLatency(ctx context.Context, c *cluster) {
	defer debug.SetGCPercent(debug.SetGCPercent(10_000)) // or this program would collect for 1 % of the time
	produce := func(d time.Duration) (took []float64, stolen float64) {
		before := proc.Stolen()
		return c.produce(ctx, d, *period, 1), (proc.Stolen() - before) / d.Seconds()
	}
	var all []pair
	var searched atomic.Int64
	began := time.Now()
	others := c.otherCPU()
	busy := proc.Busy() - proc.Stolen()
	for range *pairs {
		produce(*closed)
		alone, stolen := produce(turn)
		closeAll := c.openAll(ctx, &searched)
		produce(openingTime)
		c.profile("latency", turn)
		loaded, stolenWith := produce(turn)
		c.saveHeap()
		closeAll()
		fmt.Printf("p99 of a pair: %.2f, %.2f ms; the host withheld %.0f, %.0f %% of a core\n", stats.Percentile(alone, 99), stats.Percentile(loaded, 99), 100*stolen, 100*stolenWith)
		all = append(all, pair{alone, loaded, max(stolen, stolenWith) > maxStolen})
	}
	percent := 100 / time.Since(began).Seconds()
	report("CPU, % of a core: all programs, those not of this test", "none", "%.0f, %.0f", (proc.Busy()-proc.Stolen()-busy)*percent, max(c.otherCPU()-others, 0)*percent)
	report("the searches read together", "none", "%.1f MB/s", float64(searched.Load())/1e6/float64(*pairs)/(openingTime+turn).Seconds())
	reportPairs("all", all)
	reportPairs("undisturbed", slices.DeleteFunc(all, func(p pair) bool { return p.disturbed }))
}

var searchProgress = regexp.MustCompile(`"bytes":(\d+)`)

// openAll opens the pages, and keeps the searches running. It adds up the bytes that they read.
func (c *cluster) openAll(ctx context.Context, searched *atomic.Int64) (closeAll func()) {
	ctx, cancel := context.WithCancel(ctx)
	var open sync.WaitGroup
	repeat := func(route, input string) {
		for ctx.Err() == nil {
			body, err := c.post(ctx, route, input)
			if ctx.Err() == nil {
				check(err)
			}
			if found := searchProgress.FindAllSubmatch(body, -1); input == wordSearch && len(found) > 0 {
				searched.Add(must(strconv.ParseInt(string(found[len(found)-1][1]), 10, 64)))
			}
		}
	}
	for range *pages {
		open.Go(func() { repeat("stream", topicsPage) })
	}
	for range *searches {
		open.Go(func() { repeat("records/search", wordSearch) })
	}
	return func() {
		cancel()
		open.Wait()
	}
}

// reportPairs gives each ratio with its 90 % confidence interval, from resampling the pairs.
func reportPairs(which string, all []pair) {
	if len(all) == 0 {
		return
	}
	const resamples = 200
	wanted, random := []int{50, 95, 99}, rand.New(rand.NewPCG(1, 1))
	ratios, sample := make([][]float64, len(wanted)), make([]pair, len(all))
	for range resamples {
		for i := range sample {
			sample[i] = all[random.IntN(len(all))]
		}
		alone, loaded := pool(sample)
		for i, p := range wanted {
			ratios[i] = append(ratios[i], stats.Percentile(loaded, p)/stats.Percentile(alone, p))
		}
	}
	alone, loaded := pool(all)
	for i, p := range wanted {
		without, with := stats.Percentile(alone, p), stats.Percentile(loaded, p)
		report(fmt.Sprintf("producer's p%d alone and with load, %s %d pairs", p, which, len(all)), "1.1 times for p99",
			"%.2f, %.2f ms: %.2f times (%.2f to %.2f)", without, with, with/without, stats.Percentile(ratios[i], 5), stats.Percentile(ratios[i], 95))
	}
}

// pool joins the turns of each kind in ascending order, since one garbage collection decides the 99th
// percentile of a single turn.
func pool(all []pair) (alone, loaded []float64) {
	for _, p := range all {
		alone, loaded = append(alone, p.alone...), append(loaded, p.loaded...)
	}
	slices.Sort(alone)
	slices.Sort(loaded)
	return alone, loaded
}

// otherCPU returns the seconds that neither the nodes nor this program have used. The kernel samples the total, so
// it can be a few percent too low.
func (c *cluster) otherCPU() float64 {
	seconds := proc.Busy() - proc.Stolen() - must(proc.CPU(os.Getpid()))
	for _, n := range c.nodes {
		seconds -= must(proc.CPU(n.Pid()))
	}
	return seconds
}
