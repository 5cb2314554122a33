// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	_ "embed"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"time"

	"github.com/chromedp/chromedp"

	"gregor/bench/internal/stats"
	"gregor/bench/proc"
)

//go:embed page.js
var script string

// openPage shows the overview in a new browser, which ends with ctx.
func (c *cluster) openPage(ctx context.Context) (tab context.Context) {
	options := append(chromedp.DefaultExecAllocatorOptions[:], chromedp.ExecPath("chromium"), chromedp.NoSandbox, chromedp.DisableGPU,
		chromedp.Flag("js-flags", "--expose-gc"), chromedp.Flag("enable-precise-memory-info", true),
		chromedp.Flag("no-proxy-server", true), chromedp.Flag("host-resolver-rules", "MAP * ~NOTFOUND, EXCLUDE 127.0.0.1"))
	browser, stop := chromedp.NewExecAllocator(ctx, options...)
	tab, closeTab := chromedp.NewContext(browser)
	c.browsers.Go(func() { <-ctx.Done(); closeTab(); stop() })
	check(chromedp.Do(tab, chromedp.EmulateViewport(1280, 800)))
	// The start of the browser is not measured. It lasts until it has drawn some page.
	check(chromedp.Do(tab, chromedp.Navigate("data:text/html,<h1>Another page</h1>")))
	cacheFiles(append(must(filepath.Glob("/usr/lib/chromium/*")), *program))
	awaitQuietMachine()
	c.profile("opening", 2*time.Second)
	c.stolen = proc.Stolen()
	check(chromedp.Do(tab, chromedp.Navigate(c.url(0)+"/console/")))
	return tab
}

// cacheFiles reads the programs, because some virtual machines drop idle pages of files within seconds.
func cacheFiles(paths []string) {
	for _, path := range paths {
		if f, err := os.Open(path); err == nil {
			_, _ = io.Copy(io.Discard, f)
			_ = f.Close()
		}
	}
}

// awaitQuietMachine waits some seconds at most.
func awaitQuietMachine() {
	const step = 500 * time.Millisecond
	for range 8 {
		before := proc.Busy()
		time.Sleep(step)
		if proc.Busy()-before < step.Seconds()/4 {
			return
		}
	}
}

func (c *cluster) openTopics(ctx context.Context) (tab context.Context) {
	tab = c.openPage(ctx)
	inPage(tab, "openTopics()")
	return tab
}

func inPage(tab context.Context, call string) float64 {
	return must(chromedp.Run(tab, chromedp.Evaluate[float64](script+"bench."+call, chromedp.EvalAwaitPromise)))
}

// measureOpening begins each round with an empty browser cache and a console that has collected nothing.
// maxStolenInOpening is the processor time in ms that the host may withhold before a round is repeated.
const maxStolenInOpening = 30

func measureOpening(ctx context.Context, c *cluster) {
	var times []float64
	var assets float64
	for repeated := 0; len(times) < *rounds; {
		c.awaitIdleConsole(ctx)
		round, end := context.WithCancel(ctx)
		tab := c.openPage(round)
		took := inPage(tab, "opening()")
		stolen := 1000 * (proc.Stolen() - c.stolen)
		fmt.Printf("opened in %.0f ms; the host withheld %.0f ms\n", took, stolen)
		if stolen > maxStolenInOpening && repeated < *rounds {
			repeated++
		} else {
			times, assets = append(times, took), inPage(tab, "assets()")
		}
		if *profiles != "" {
			fmt.Println(must(chromedp.Run(tab, chromedp.Evaluate[string]("bench.timeline()"))))
		}
		end()
	}
	report("first opening, until the overview is complete", "500 ms", "%.0f ms, of %.0f", stats.Percentile(times, 50), times)
	report("script, style and font, compressed", "200 KB", "%.0f KB", assets/1000)
}

func measureTyping(ctx context.Context, c *cluster) {
	report("letter in the filter until rows, 95th percentile", "100 ms", "%.0f ms", inPage(c.openTopics(ctx), "typing()"))
}

func measureScrolling(ctx context.Context, c *cluster) {
	report("longest task while scrolling (0: none over 50 ms)", "50 ms", "%.0f ms", inPage(c.openTopics(ctx), "scrolling()"))
}

func measureReplay(ctx context.Context, c *cluster) {
	growth := inPage(c.openTopics(ctx), fmt.Sprintf("replay(%d)", *events))
	report(fmt.Sprintf("growth of the page's heap in %d events", *events), "10 MB in 43200", "%.2f MB", growth/1e6)
}
